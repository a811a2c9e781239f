// The queries by which lifecycle and table jobs examine the files of tables.
#include "query/table_claims.h"

#include <algorithm>
#include <utility>

#include "firn/metadata/table_locations.h"
#include "packs/pack_rows.h"
#include "query/catalog.h"
#include "query/query.h"
#include "rows/keys.h"
#include "typed/define.h"

namespace firn::metadata {
namespace {

constexpr std::size_t kSharersMax = 16;

Result<> check_keys(const std::vector<std::string>& keys) {
  if (keys.size() > kPinFilesMax) return error(Errc::invalid_argument, "too many keys in one query");
  return {};
}

/// The pins of a dropped table are void.
Result<bool> is_pinned(const Reader& state, BucketId bucket, std::string_view key) {
  TRY_LET(const auto pin, kPinRows.get<Pin>(state, bucket, key));
  if (!pin) return false;
  for (const TableId& id : pin->tables) {
    TRY_LET(const auto table, query::load_table(state, bucket, id));
    if (!table) return corrupt_row(kPinRows.family, kPinRows.key(bucket, key), "pin of a table without a row");
    if (table->state != TableState::dropped) return true;
  }
  return false;
}

/// The table or view whose location contains the key.
Result<std::optional<Table>> find_owner(const Reader& state, BucketId bucket, std::string_view key) {
  for (std::size_t length = 0;;) {
    TRY_LET(const auto owner, kLocationRows.get<TableId>(state, bucket, key.substr(0, length)));
    if (owner) return query::load_table(state, bucket, *owner);
    const std::size_t slash = key.find('/', length);
    if (slash == std::string_view::npos) return std::optional<Table>();
    length = slash + 1;
  }
}

Result<std::vector<TableClaim>> get_table_claims(const Reader& state, const GetTableClaims& asked) {
  TRY(check_keys(asked.keys));
  std::vector<TableClaim> claims;
  for (const std::string& key : asked.keys) {
    TRY_LET(const TableClaim claim, query::table_claim(state, asked.bucket, key));
    claims.push_back(claim);
  }
  return claims;
}

Result<std::vector<VersionOrder>> find_sharers(const Reader& state, const Object& object) {
  std::vector<VersionOrder> sharers;
  if (object.slices.empty()) return sharers;
  // The versions in a pack share an extent, but no bytes.
  std::string pack;
  TRY_LET(const bool is_packed, state.get(kPackFamily, pack_key(object.slices.front().extent), pack));
  if (is_packed) return sharers;
  const std::string prefix = keys::holders_prefix(object.slices.front().extent);
  const std::string end = end_of_prefix(prefix);
  const auto cursor = state.scan(Family::extents, prefix, end);
  for (; cursor->valid() && sharers.size() < kSharersMax; cursor->next()) {
    ExtentId extent;
    keys::HolderKind kind{};
    VersionOrder order;
    if (!keys::parse_holder(cursor->key(), extent, kind, order)) {
      return corrupt_row(Family::extents, cursor->key(), "malformed reference");
    }
    if (kind == keys::HolderKind::object && order != object.order) sharers.push_back(order);
  }
  TRY(cursor->status());
  return sharers;
}

TableFile summarize(Object object) {
  return {.version = object.version,
          .order = object.order,
          .changed = object.changed,
          .size_bytes = object.size_bytes,
          .modified_ms = object.modified_ms,
          .tier = object.tiered ? object.tiered->tier : std::string(),
          .tags = std::move(object.attributes.tags),
          .retention = object.attributes.retention,
          .legal_hold = object.attributes.legal_hold == LegalHold::on,
          .encryption = std::move(object.attributes.encryption)};
}

Result<GetTableFiles::Response> get_table_files(const Reader& state, const GetTableFiles& asked) {
  TRY(check_keys(asked.keys));
  TRY(expect_scope(state, asked.bucket));
  GetTableFiles::Response files(asked.keys.size());
  for (std::size_t i = 0; i < files.size(); ++i) {
    auto found = query::find_object(state, asked.bucket, asked.keys[i], false);
    if (found.code() == Errc::no_such_key) continue;
    if (!found) return found.error();
    std::vector<VersionOrder> sharers;
    if (asked.with_sharers) {
      TRY_LET(sharers, find_sharers(state, found->object));
    }
    files[i].emplace(summarize(std::move(found->object))).sharers = std::move(sharers);
  }
  return files;
}

Result<std::optional<Table>> get_table_at_key(const Reader& state, const GetTableAtKey& asked) {
  return find_owner(state, asked.bucket, asked.key);
}

}  // namespace

extern const QueryType kGetTableAtKey = query_type<get_table_at_key>(4, Snapshot::yes);
extern const QueryType kGetTableClaims = query_type<get_table_claims>(1, Snapshot::yes);
extern const QueryType kGetTableFiles = query_type<get_table_files>(2, Snapshot::yes);

Result<TableClaim> query::table_claim(const Reader& state, BucketId bucket, std::string_view key) {
  TRY_LET(const bool pinned, is_pinned(state, bucket, key));
  if (pinned) return TableClaim::pinned;
  TRY_LET(const auto owner, find_owner(state, bucket, key));
  if (owner) return owner->fully_pinned ? TableClaim::located : TableClaim::undecided;
  return key.starts_with(kTrashRoot) ? TableClaim::located : TableClaim::none;
}

}  // namespace firn::metadata
