// The commands and the query of import.h.
#include <array>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "apply/entries.h"
#include "apply/extents.h"
#include "firn/metadata/ciphertext.h"
#include "firn/metadata/entry_value.h"
#include "firn/metadata/import.h"
#include "rows/bytes.h"
#include "rows/record.h"
#include "typed/define.h"
#include "typed/table.h"
#include "versions/key_versions.h"
#include "versions/object_lock.h"
#include "versions/version_writer.h"

namespace firn::metadata {
namespace {

using ImportState = ImportedVersion::State;

/// All parts of an upload, and the upload itself.
constexpr std::uint32_t kUploadRowsMax = 10'001;

Cause import_cause() { return {.principal = "import"}; }

/// Object keys have no zero byte, so the receipts of one key are adjacent.
std::string receipts_of(std::string_view key) { return entry_suffix(kImportReceiptKind, key) + '\0'; }

std::string receipt_at(std::string_view key, std::uint64_t sequence) {
  std::string suffix = receipts_of(key);
  append_big(suffix, sequence);
  return suffix;
}

Result<std::optional<ImportReceipt>> receipt_of(const Reader& state, BucketId bucket, const KeyedVersion& version) {
  const std::string suffix = receipt_at(version.key, version.object.version.sequence);
  TRY_LET(const auto entry, kEntryRows.get<Entry>(state, bucket, suffix));
  if (!entry) return std::optional<ImportReceipt>();
  TRY_LET(ImportReceipt receipt, decode_value<ImportReceipt>(entry->value));
  if (receipt.order != version.object.order) return std::optional<ImportReceipt>();
  return std::optional(std::move(receipt));
}

void store_receipt_of(Context& context, BucketId bucket, std::string_view key, const Object& version,
                      const SourceVersion& source) {
  const ImportReceipt receipt{source, version.version, version.order, hash_tags_and_lock(version.attributes)};
  const Entry entry{.value = encode_value(receipt), .revision = revision_of(context), .modified_ms = context.now_ms};
  kEntryRows.put(context.state, bucket, receipt_at(key, version.version.sequence), entry);
}

/// The version of a receipt, unless it is gone.
Result<std::optional<KeyedVersion>> load_imported(const Reader& state, BucketId bucket, std::string_view key,
                                                  const ImportReceipt& receipt) {
  TRY_LET(std::optional<KeyedVersion> found, load_version(state, bucket, key, receipt.version));
  if (found && found->object.order != receipt.order) found.reset();
  return found;
}

Error changed_by_client() {
  return client_error(Errc::invalid_object_state, "a client has changed the object at Firn, so it was left as it is");
}

Result<> expect_intact(const Context& context, BucketId bucket, const KeyedVersion& version) {
  TRY_LET(const auto receipt, receipt_of(context.state, bucket, version));
  if (receipt && receipt->tags_and_lock == hash_tags_and_lock(version.object.attributes)) return {};
  return changed_by_client();
}

NewestVersion order_of(const std::optional<KeyedVersion>& version) {
  return version ? NewestVersion(version->object.order) : std::nullopt;
}

Result<VersionWriter> open_fenced(Context& context, BucketId bucket, const EntryFence& fence) {
  TRY(expect_bucket(context, bucket));
  TRY(check_fence(context, fence));
  return VersionWriter::open(context, bucket);
}

Result<> check_lock(const VersionWriter& writer, const Attributes& attributes) {
  if (attributes.retention.mode > RetentionMode::compliance || attributes.legal_hold > LegalHold::on) {
    return error(Errc::invalid_argument, "unknown lock");
  }
  return has_lock(attributes) ? expect_object_lock(writer.versioning()) : Result<>();
}

Result<Object> make_version(Context& context, const ImportVersion& command) {
  Object version{
      .order = context.order, .modified_ms = command.source.modified_ms, .delete_marker = command.source.delete_marker};
  if (version.delete_marker) return version;
  std::uint8_t storage_class = 0;
  if (!valid_etag(command.etag)) return error(Errc::invalid_argument, "entity tag " + command.etag);
  if (!storage_class_number(command.attributes.storage_class, storage_class)) return Errc::invalid_storage_class;
  version.size_bytes = command.source.size_bytes;
  version.etag = command.etag;
  version.checksum = command.checksum;
  version.attributes = command.attributes;
  version.parts = command.parts;
  version.cipher = command.cipher;
  TRY(check_cipher(version.attributes.encryption.mode, version.size_bytes, version.cipher));
  TRY_LET(version.slices, take_body(context, BodyRef(command.body), version.stored_bytes()));
  return version;
}

/// A new null version replaces the old one.
Result<> release_null_version(Context& context, BucketId bucket, std::string_view key) {
  TRY_LET(const auto replaced, load_version(context.state, bucket, key, VersionId{}));
  if (!replaced) return {};
  TRY(expect_intact(context, bucket, *replaced));
  kEntryRows.erase(context.state, bucket, receipt_at(key, replaced->object.version.sequence));
  return {};
}

Result<NewestVersion> import_version(Context& context, const ImportVersion& command) {
  TRY_LET(VersionWriter writer, open_fenced(context, command.bucket, command.fence));
  TRY(check_lock(writer, command.attributes));
  if (!command.is_restore && !writer.is_versioned() && (command.source.delete_marker || !command.source.is_null())) {
    return client_error(Errc::invalid_request, "the bucket at Firn has no versioning");
  }
  TRY_LET(std::optional<KeyedVersion> newest, load_version(context.state, command.bucket, command.key, std::nullopt));
  if (order_of(newest) != command.newest) return error(Errc::precondition_failed, "the key has changed at Firn");
  std::optional<Object> current;
  if (newest && !command.is_restore) {
    TRY_LET(const auto receipt, receipt_of(context.state, command.bucket, *newest));
    if (!receipt) return changed_by_client();
    if (command.source.is_null()) TRY(release_null_version(context, command.bucket, command.key));
  }
  if (newest && !newest->object.delete_marker) current = std::move(newest->object);
  TRY_LET(Object version, make_version(context, command));
  Change change{.kind = version.delete_marker ? Change::Kind::marker_added : Change::Kind::put,
                .cause = import_cause()};
  if (command.is_restore) {
    TRY(writer.add_restored(command.key, version, std::move(current), std::move(change)));
  } else {
    TRY(writer.add_imported(command.key, version, std::move(current), command.source.is_null(), std::move(change)));
    store_receipt_of(context, command.bucket, command.key, version, command.source);
  }
  if (command.upload) {
    TRY_LET(const Upload upload, load_upload(context, command.bucket, command.key, *command.upload));
    TRY(drop_upload(context, command.bucket, upload, kUploadRowsMax));
  }
  return NewestVersion(version.order);
}

Result<NewestVersion> remove_imported(Context& context, const RemoveImported& command) {
  TRY_LET(VersionWriter writer, open_fenced(context, command.bucket, command.fence));
  TRY_LET(const auto found, load_imported(context.state, command.bucket, command.key, command.receipt));
  if (found) {
    TRY(expect_intact(context, command.bucket, *found));
    const DeleteObject wanted{.key = command.key, .version = found->object.version};
    TRY_LET(const Deleted deleted, writer.remove(wanted, import_cause()));
    if (deleted.failure) return client_error(*deleted.failure, deleted.message);
  }
  // In a bucket without versioning, a later copy of the key has its receipt in the same row.
  const std::string suffix = receipt_at(command.key, command.receipt.version.sequence);
  TRY_LET(const auto entry, kEntryRows.get<Entry>(context.state, command.bucket, suffix));
  if (entry) {
    TRY_LET(const ImportReceipt stored, decode_value<ImportReceipt>(entry->value));
    if (stored.order == command.receipt.order) kEntryRows.erase(context.state, command.bucket, suffix);
  }
  TRY_LET(const auto newest, load_version(context.state, command.bucket, command.key, std::nullopt));
  return order_of(newest);
}

Result<> update_imported(Context& context, const UpdateImported& command) {
  const Attributes& wanted = command.attributes;
  TRY_LET(VersionWriter writer, open_fenced(context, command.bucket, command.fence));
  TRY(check_lock(writer, wanted));
  TRY_LET(auto found, load_imported(context.state, command.bucket, command.key, command.receipt));
  if (!found || found->object.delete_marker) return error(Errc::precondition_failed, "the key has changed at Firn");
  Object& version = found->object;
  // Each member is an effect of its own in the change log.
  const auto set = [&](auto Attributes::* member, Change::Kind kind) -> Result<> {
    if (version.attributes.*member == wanted.*member) return {};
    const Object before = version;
    version.attributes.*member = wanted.*member;
    return writer.rewrite(command.key, before, version, {.kind = kind, .cause = import_cause()});
  };
  if (hash_tags_and_lock(version.attributes) != hash_tags_and_lock(wanted)) {
    TRY(expect_intact(context, command.bucket, *found));
    TRY(check_retention_change(version.attributes.retention, wanted.retention, context.command_ms, false));
    TRY(set(&Attributes::retention, Change::Kind::retention_changed));
    TRY(set(&Attributes::legal_hold, Change::Kind::legal_hold_changed));
    TRY(set(&Attributes::tags, wanted.tags.empty() ? Change::Kind::tags_removed : Change::Kind::tags_changed));
  }
  store_receipt_of(context, command.bucket, command.key, version, command.receipt.source);
  return {};
}

Result<std::optional<std::string>> drop_import_receipts(Context& context, const DropImportReceipts& command) {
  const PageRange range{kEntryRows.family, kEntryRows.key(command.bucket, entry_suffix(kImportReceiptKind, {})),
                        command.after, kPageRowsMax};
  const auto take = [](std::string_view row, std::string_view, std::vector<std::string>& rows) -> Result<std::size_t> {
    return rows.emplace_back(row).size();
  };
  TRY_LET(const auto page, scan_page<std::string>(context.state, range, take));
  for (const std::string& row : page.rows) context.state.erase(kEntryRows.family, row);
  return page.truncated ? std::optional(page.rows.back()) : std::nullopt;
}

Result<ImportedPage> scan_imported(const Reader& state, const ScanImported& query) {
  TRY(expect_scope(state, query.bucket));
  ImportedPage page;
  TRY_LET(const auto newest, load_version(state, query.bucket, query.key, std::nullopt));
  page.newest = order_of(newest);
  if (newest) {
    TRY_LET(const auto receipt, receipt_of(state, query.bucket, *newest));
    page.written_by_client = !receipt;
  }
  PageRange range{kEntryRows.family, kEntryRows.key(query.bucket, receipts_of(query.key)), {}, kPageRowsMax};
  if (query.after_sequence) range.after = kEntryRows.key(query.bucket, receipt_at(query.key, *query.after_sequence));
  const auto take = [&](std::string_view row, std::string_view value,
                        std::vector<ImportedVersion>& rows) -> Result<std::size_t> {
    TRY_LET(const Entry entry, unseal_row<Entry>(kEntryRows.family, row, value));
    TRY_LET(ImportReceipt receipt, decode_value<ImportReceipt>(entry.value));
    TRY_LET(const auto found, load_imported(state, query.bucket, query.key, receipt));
    ImportState now = ImportState::gone;
    if (found)
      now = receipt.tags_and_lock == hash_tags_and_lock(found->object.attributes) ? ImportState::intact
                                                                                  : ImportState::edited;
    rows.push_back({std::move(receipt), now});
    return value.size();
  };
  TRY_LET(page.versions, scan_page<ImportedVersion>(state, range, take));
  return page;
}

constexpr CommandType kImportVersion = command_type<import_version>(2, always_grows);
constexpr CommandType kRemoveImported = command_type<remove_imported>(2, never_grows);
constexpr CommandType kUpdateImported = command_type<update_imported>(2, always_grows);
constexpr CommandType kDropImportReceipts = command_type<drop_import_receipts>(2, never_grows);
constexpr QueryType kScanImported = query_type<scan_imported>(2, Snapshot::yes);

}  // namespace

RequestTable import_requests() {
  // Command numbers 80 to 84.
  static constexpr auto kCommands = std::to_array<CommandRow>(
      {{80, &kImportVersion}, {81, &kRemoveImported}, {82, &kUpdateImported}, {83, &kDropImportReceipts}});
  static constexpr std::array kQueries{&kScanImported};
  return {kCommands, kQueries};
}

}  // namespace firn::metadata
