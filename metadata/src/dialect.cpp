#include "firn/metadata/dialect.h"

#include <algorithm>
#include <string>
#include <utility>

#include "firn/base/try.h"
#include "firn/metadata/entries.h"
#include "firn/metadata/entry_value.h"

namespace firn::metadata {
namespace {

constexpr std::string_view kDefaultDialectName = "bucket-dialect";

Task<bool> has_dialects(Client& client) {
  const GetFeatureLevel query;
  CO_TRY_LET(const std::uint32_t level, co_await client.read(query));
  co_return level >= kLevelOfDialects;
}

Task<std::optional<BucketDialect>> stored_default(Client& client) {
  const auto stored = co_await client.find_config(kDefaultDialectName);
  if (!stored && stored.code() != Errc::not_found) co_return stored.error();
  co_return stored ? parse_dialect(*stored) : std::nullopt;
}

}  // namespace

std::string_view to_string(BucketDialect dialect) { return dialect == BucketDialect::minio ? "minio" : "aws"; }

std::optional<BucketDialect> parse_dialect(std::string_view name) {
  for (const BucketDialect dialect : {BucketDialect::aws, BucketDialect::minio}) {
    if (name == to_string(dialect)) return dialect;
  }
  return std::nullopt;
}

InitialEntry minio_dialect_entry() {
  return {std::string(kSettingKind), std::string(kDialectKey), encode_value(StoredDialect{BucketDialect::minio})};
}

std::string with_single_slashes(std::string path) {
  path.erase(std::unique(path.begin(), path.end(), [](char a, char b) { return a == '/' && b == '/'; }), path.end());
  return path;
}

Result<std::string> minio_key(std::string sent) {
  if (!sent.starts_with('/')) return sent;
  const std::string key = with_single_slashes(std::move(sent)), path = key + '/';
  if (key != "/" && path.find("/./") == std::string::npos && path.find("/../") == std::string::npos) {
    return key.substr(1);
  }
  return client_error(
      Errc::invalid_argument,
      "The bucket has MinIO's dialect. A key that starts with a slash needs a name, and cannot have the "
      "segments . and ..");
}

Task<> set_dialect(Client& client, BucketId bucket, BucketDialect dialect) {
  const bool is_minio = dialect == BucketDialect::minio;
  CO_TRY_LET(const bool is_possible, co_await has_dialects(client));
  if (is_minio && !is_possible) {
    co_return client_error(Errc::feature_level_required, "Dialects need feature level 4. Run `firn raise-level`.");
  }
  InitialEntry entry = minio_dialect_entry();
  ChangeEntries command{.scope = bucket};
  command.changes.push_back({.action = is_minio ? EntryChange::Action::put : EntryChange::Action::remove,
                             .kind = std::move(entry.kind),
                             .key = std::move(entry.key),
                             .value = is_minio ? std::move(entry.value) : std::string()});
  CO_TRY(co_await change_entries(client, std::move(command)));
  co_return Unit{};
}

Task<BucketDialect> default_dialect(Client& client) {
  CO_TRY_LET(const auto stored, co_await stored_default(client));
  if (stored != BucketDialect::minio) co_return BucketDialect::aws;
  CO_TRY_LET(const bool is_possible, co_await has_dialects(client));
  co_return is_possible ? BucketDialect::minio : BucketDialect::aws;
}

// A store is new if it has no default, no bucket and the newest feature level. That still holds after a first start
// that was interrupted. Another node creates buckets only after it has stored the default, so they are read first.
Task<> record_default_dialect(Client& client, std::optional<BucketDialect> configured, BucketDialect of_new_store) {
  const std::string any;
  CO_TRY_LET(const auto buckets, co_await client.list_buckets(any, any, 1));
  CO_TRY_LET(const bool is_possible, co_await has_dialects(client));
  CO_TRY_LET(const auto stored, co_await stored_default(client));
  const BucketDialect initial = buckets.empty() && is_possible ? of_new_store : BucketDialect::aws;
  const BucketDialect wanted = configured.value_or(stored.value_or(initial));
  if (wanted == stored) co_return Unit{};
  co_return co_await client.put_config(std::string(kDefaultDialectName), std::string(to_string(wanted)));
}

}  // namespace firn::metadata
