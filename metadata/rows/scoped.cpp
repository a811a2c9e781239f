#include "rows/scoped.h"

#include "firn/metadata/wire.h"
#include "rows/bytes.h"
#include "rows/keys.h"

namespace firn::metadata {
namespace {

constexpr std::size_t kSuffixOffset = 1 + sizeof(BucketId);
/// Both sort below every byte that a name may have.
constexpr char kLevelSeparator = '\x1F';
constexpr char kEnd = '\0';

}  // namespace

std::string ScopedRows::key(BucketId scope, std::string_view suffix) const {
  std::string out;
  out.reserve(kSuffixOffset + suffix.size());
  out.push_back(letter);
  append_big(out, scope.value);
  return out.append(suffix);
}

BucketId ScopedRows::scope_of(std::string_view key) { return {ByteReader(key.substr(1)).big<std::uint64_t>()}; }

std::string_view ScopedRows::suffix_of(std::string_view key) { return key.substr(std::min(key.size(), kSuffixOffset)); }

Result<bool> ScopedRows::any(const Reader& state, BucketId scope, std::string_view suffix_prefix) const {
  const std::string from = key(scope, suffix_prefix);
  const auto cursor = state.scan(family, from, end_of_prefix(from));
  TRY(cursor->status());
  return cursor->valid();
}

std::string entry_suffix(std::string_view kind, std::string_view key) { return (std::string(kind) + kEnd).append(key); }

std::string within_namespace(const NamespaceName& levels) {
  std::string out;
  for (const std::string& level : levels) out.append(level).push_back(kLevelSeparator);
  return out + kEnd;
}

std::string namespace_suffix(const NamespaceName& levels) {
  return within_namespace({levels.begin(), levels.end() - 1}) + levels.back();
}

std::string name_suffix(TableKind kind, const TableName& name) {
  return within_namespace(name.levels) + static_cast<char>(kind) + name.name;
}

std::string receipt_suffix(Receipt::Kind kind, std::string_view key) {
  return std::string(1, static_cast<char>(kind)).append(key);
}

std::string keys::receipt_by_expiry(std::uint64_t expires_ms, std::string_view receipt_key) {
  std::string out = "o";
  append_big(out, expires_ms);
  return out.append(receipt_key);
}

std::string keys::first_receipt_expiry() { return "f"; }

std::string encode(const Entry& row) {
  std::string out;
  append_little(out, row.revision);
  append_little(out, row.modified_ms);
  return out.append(row.value);
}

bool decode(std::string_view payload, Entry& row) {
  ByteReader in(payload);
  row.revision = in.little<Revision>();
  row.modified_ms = in.little<UnixMs>();
  row.value = in.rest();
  return in.ok();
}

std::string encode(const Namespace& row) { return wire::encode(row); }
bool decode(std::string_view payload, Namespace& row) { return wire::decode(payload, row); }
std::string encode(const Table& row) { return wire::encode(row); }
bool decode(std::string_view payload, Table& row) { return wire::decode(payload, row); }
std::string encode(const Pin& row) { return wire::encode(row); }
bool decode(std::string_view payload, Pin& row) { return wire::decode(payload, row); }
std::string encode(const Receipt& row) { return wire::encode(row); }
bool decode(std::string_view payload, Receipt& row) { return wire::decode(payload, row); }

Result<> expect_scope(const Reader& state, BucketId scope) {
  if (within_group(scope.value) == 0) return {};
  std::string ignored;
  TRY_LET(const bool found, state.get(Family::buckets, keys::bucket_by_id(scope), ignored));
  return found ? Result<>() : Errc::no_such_bucket;
}

Result<std::uint32_t> drop_scoped_rows(KeyValues& state, BucketId bucket, std::uint32_t limit) {
  std::uint32_t dropped = 0;
  // A bucket with namespaces cannot be deleted, so it has no names or locations either.
  for (const ScopedRows& rows : {kPendingRows, kTablePinRows, kPinRows, kTableRows, kEntryRows}) {
    const std::string prefix = rows.key(bucket);
    std::vector<std::string> found;
    const auto cursor = state.scan(rows.family, prefix, end_of_prefix(prefix));
    for (; cursor->valid() && dropped < limit; cursor->next(), ++dropped) found.emplace_back(cursor->key());
    TRY(cursor->status());
    for (const std::string& key : found) state.erase(rows.family, key);
  }
  return dropped;
}

}  // namespace firn::metadata
