#include "journal_rows.h"

#include <fmt/format.h>

#include <array>
#include <string_view>

#include "firn/iceberg/row_encoding.h"
#include "firn/objects/checksum_names.h"

namespace firn::iceberg::system {
namespace {

using metadata::Cause;
using metadata::Change;

constexpr auto kJournalColumns = std::to_array<Column>({
    {"bucket", "string", true},
    {"key", "string", true},
    {"sequence_number", "string", true},
    {"record_type", "string", true},
    {"record_timestamp", "timestamp"},
    {"version_id"},
    {"is_delete_marker", "boolean"},
    {"size", "long"},
    {"last_modified_date", "timestamp"},
    {"e_tag"},
    {"storage_class"},
    {"is_multipart", "boolean"},
    {"encryption_status"},
    {"is_bucket_key_enabled", "boolean"},
    {"kms_key_arn"},
    {"checksum_algorithm"},
    {"object_tags", "map"},
    {"user_metadata", "map"},
    {"requester"},
    {"source_ip_address"},
    {"request_id"},
});
/// From `e_tag` to `user_metadata`.
constexpr int kObjectColumns = 9;

/// Empty if the change has no row.
std::string_view record_type(const Change& change) {
  using enum Change::Kind;
  switch (change.kind) {
    case put:
    case upload_completed:
      return "CREATE";
    case marker_added:
    case version_removed:
      return "DELETE";
    case transitioned:  // Firn's own moves between a tier's objects keep the storage class.
      return change.cause.kind == Cause::Kind::maintenance ? "" : "UPDATE_METADATA";
    case tags_changed:
    case tags_removed:
    case retention_changed:
    case legal_hold_changed:
    case recalled:
      return "UPDATE_METADATA";
    default:
      return {};
  }
}

std::string_view requester_of(const Cause& cause) {
  if (!cause.principal.empty()) return cause.principal;
  if (cause.kind == Cause::Kind::lifecycle) return "s3.amazonaws.com";
  return cause.request_id.empty() ? "firn" : "anonymous";
}

void encode_pairs(RowEncoder& row, const metadata::NameValues& pairs) {
  row.items(pairs.size());
  for (const auto& [name, value] : pairs) {
    row.text(name);
    row.text(value);
  }
}

void encode_object(RowEncoder& row, const metadata::Object& object) {
  constexpr auto kEncryptionNames = std::to_array<std::string_view>({"", "SSE-S3", "SSE-KMS", "SSE-C"});
  const metadata::Attributes& attributes = object.attributes;
  const std::string& storage_class = object.tiered ? object.tiered->tier : attributes.storage_class;
  row.text(object.etag);
  row.text(storage_class.empty() ? std::string_view("STANDARD") : storage_class);
  row.boolean(!object.parts.empty());
  row.text_or_null(kEncryptionNames.at(static_cast<std::size_t>(attributes.encryption.mode)));
  row.boolean(attributes.encryption.bucket_key_enabled);
  row.text_or_null(attributes.encryption.kms_key);
  row.text_or_null(objects::name_of(object.checksum.algorithm));
  encode_pairs(row, attributes.tags);
  encode_pairs(row, attributes.user_metadata);
}

/// From `is_delete_marker` to `user_metadata`.
void encode_version(RowEncoder& row, const Change& change) {
  const bool is_removal = change.kind == Change::Kind::version_removed;
  const bool is_marker = change.kind == Change::Kind::marker_added;
  is_removal ? row.null() : row.boolean(is_marker);
  is_removal || is_marker ? row.null() : row.int64(static_cast<std::int64_t>(change.size_bytes));
  is_removal || !change.record ? row.null() : row.int64(change.record->modified_ms * 1000);
  if (!is_removal && !is_marker && change.record) return encode_object(row, *change.record);
  for (int column = 0; column < kObjectColumns; ++column) row.null();
}

}  // namespace

TableDefinition journal_definition(const gateway::JournalConfiguration& configuration) {
  return {.name = {std::string(gateway::kJournalWarehouse), gateway::journal_namespace(configuration.bucket),
                   std::string(gateway::kJournalTable)},
          .reserved_name = std::string(gateway::kJournalTables),
          .columns = kJournalColumns,
          .time_column = "record_timestamp",
          .encryption = configuration.encryption};
}

bool has_journal_row(const Change& change) { return !record_type(change).empty(); }

void append_journal_row(std::string& out, const metadata::Bucket& bucket, const Change& change) {
  RowEncoder row(out, kJournalColumns.size());
  row.text(bucket.name);
  row.text(change.key);
  // A later bucket of the same name counts from the start again.
  row.text(fmt::format("{:012x}{:016x}", bucket.created_ms, change.position.sequence));
  row.text(record_type(change));
  row.int64(change.time_ms * 1000);
  change.version.is_null() ? row.null() : row.text(metadata::to_string(change.version));
  encode_version(row, change);
  row.text(requester_of(change.cause));
  row.text_or_null(change.cause.source_address);
  row.text_or_null(change.cause.request_id);
}

}  // namespace firn::iceberg::system
