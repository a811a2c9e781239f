#include "s3/system_tables/names.h"

#include <fmt/format.h>

#include <algorithm>
#include <utility>

#include "firn/base/random_bytes.h"
#include "firn/base/retry.h"
#include "firn/gateway/system_tables.h"
#include "firn/metadata/catalog.h"
#include "firn/metadata/entry_value.h"
#include "firn/metadata/sites.h"
#include "firn/objects/store.h"
#include "s3/access/access_settings.h"
#include "s3/bucket_settings.h"

namespace firn::gateway {
namespace {

/// A node of an earlier release would not protect the tables.
constexpr std::uint32_t kLevelOfSystemTables = 3;

Result<SystemTableNames> system_names_in(const std::optional<metadata::Entry>& setting) {
  return setting ? metadata::decode_value<SystemTableNames>(setting->value) : Result<SystemTableNames>();
}

Task<metadata::Bucket> create_system_warehouse(metadata::Client& metadata, std::string bucket) {
  std::vector<metadata::InitialEntry> entries;
  entries.push_back({std::string(metadata::kLocalOnlyKind), {}, {}});
  auto created = co_await metadata.create_bucket_with_entries(std::move(bucket), std::string(), std::move(entries));
  if (created.code() == Errc::bucket_already_owned_by_you) co_return Errc::revision_mismatch;
  co_return created;
}

/// Firn would take such a table for its own, with the rows that a user has put there.
Task<> check_names_are_free(metadata::Client& metadata, const metadata::Bucket& bucket, const std::string& pattern) {
  SystemTableNames wanted;
  wanted.patterns.push_back(pattern);
  const std::string table_name = pattern.substr(pattern.find('/') + 1);
  for (metadata::ListNamespaces namespaces{.bucket = bucket.id};;) {
    CO_TRY_LET(const auto page, co_await metadata.read(namespaces));
    for (const std::string& name_space : page.rows) {
      if (!wanted.contains(fmt::format("{}/{}", name_space, table_name))) continue;
      metadata::GetTable query{.bucket = bucket.id};
      query.name.levels.push_back(name_space);
      query.name.name = table_name;
      const auto table = co_await metadata.read(query);
      if (table.code() == Errc::no_such_table) continue;
      if (!table) co_return table.error();
      co_return client_error(Errc::unprocessable,
                             fmt::format("The name {}/{}.{} belongs to a table or view that Firn did not create.",
                                         bucket.name, name_space, table_name));
    }
    if (!page.truncated || page.rows.empty()) co_return Unit{};
    namespaces.start_after = page.rows.back();
  }
}

Task<SystemWarehouse> try_to_reserve(objects::Store& store, const std::string& bucket_name, const std::string& name) {
  metadata::Client& metadata = store.metadata();
  Result<metadata::Bucket> bucket = co_await store.find_bucket(bucket_name);
  if (bucket.code() == Errc::no_such_bucket) bucket = co_await create_system_warehouse(metadata, bucket_name);
  if (!bucket) co_return bucket.error();
  CO_TRY(co_await metadata::check_writable(metadata, *bucket));
  CO_TRY_LET(const auto setting, co_await read_setting(store, bucket->id, kSystemTablesSetting));
  CO_TRY_LET(SystemTableNames names, system_names_in(setting));
  if (names.contains(name)) co_return SystemWarehouse{*bucket, names.token};

  CO_TRY_LET(const std::string owner, co_await read_owner(store, bucket->id));
  if (owner != identity::kDefaultAccount) {
    co_return client_error(Errc::unprocessable, fmt::format("The bucket {} belongs to another account.", bucket_name));
  }
  CO_TRY(co_await check_names_are_free(metadata, *bucket, name));
  names.patterns.push_back(name);
  constexpr std::size_t kTokenDigits = 16;
  if (!setting) names.token = to_string(random_uuid()).substr(0, kTokenDigits);
  const metadata::Revision expected = setting ? setting->revision : metadata::kAbsent;
  CO_TRY(co_await write_setting(store, bucket->id, kSystemTablesSetting, metadata::encode_value(names), expected));
  co_return SystemWarehouse{*bucket, names.token};
}

}  // namespace

bool SystemTableNames::contains(std::string_view name) const {
  return std::ranges::any_of(patterns, [name](std::string_view pattern) {
    const std::size_t star = pattern.find('*');
    if (star == std::string_view::npos) return name == pattern;
    return name.starts_with(pattern.substr(0, star)) && name.substr(star).ends_with(pattern.substr(star + 1));
  });
}

Task<SystemTableNames> read_system_names(objects::Store& store, BucketId bucket, metadata::ReadToken token) {
  CO_TRY_LET(const auto setting, co_await read_setting(store, bucket, kSystemTablesSetting, token));
  co_return system_names_in(setting);
}

Task<SystemWarehouse> reserve_system_table(objects::Store& store, std::string bucket, std::string name) {
  const metadata::GetFeatureLevel query;
  CO_TRY_LET(const std::uint32_t level, co_await store.metadata().read(query));
  if (level < kLevelOfSystemTables) {
    co_return client_error(Errc::feature_level_required,
                           "System tables need feature level 3. Upgrade all nodes, then run `firn raise-level`.");
  }
  constexpr int kReservationsMax = 8;
  const auto attempt = [&] { return try_to_reserve(store, bucket, name); };
  co_return co_await retry_on_conflict(kReservationsMax, attempt);
}

Task<bool> is_system_table(objects::Store& store, std::string bucket, std::string name) {
  const auto found = co_await store.metadata().find_bucket(bucket);
  if (found.code() == Errc::no_such_bucket) co_return false;
  if (!found) co_return found.error();
  CO_TRY_LET(const SystemTableNames names, co_await read_system_names(store, found->id));
  co_return names.contains(name);
}

}  // namespace firn::gateway
