#include "firn/gateway/table_files.h"

#include <algorithm>
#include <iterator>
#include <utility>

#include "firn/base/percent_encoding.h"
#include "firn/base/try.h"
#include "firn/metadata/table_locations.h"
#include "firn/metadata/table_queue.h"
#include "firn/metadata/trash_keys.h"
#include "firn/policy/scoped_actions.h"
#include "s3/need_decision.h"

namespace firn::gateway {
namespace {

using metadata::Table;

constexpr std::uint32_t kLevelOfTables = 2, kLevelOfTableAtKey = 4;

bool holds_key(const Table& table, std::string_view key) {
  return table.pointer.location && key.starts_with(*table.pointer.location);
}

/// Includes dropped tables whose purge has not reached the key yet.
Task<std::vector<Table>> find_pinning_tables(metadata::Client& client, BucketId bucket, const std::string& key) {
  std::vector<Table> tables;
  if (client.applied_feature_level() < kLevelOfTables) co_return tables;
  const metadata::GetPins pins{bucket, {key}};
  CO_TRY_LET(const auto owners, co_await client.read(pins));
  for (const metadata::TableId& id : owners.at(0)) {
    const metadata::GetTableById query{bucket, id};
    Result<Table> row = co_await client.read(query);
    if (!row && row.code() != Errc::no_such_table) co_return row.error();
    if (row && (row->purge || row->state == metadata::TableState::live)) tables.push_back(*std::move(row));
  }
  co_return tables;
}

Task<std::vector<Table>> find_by_location(metadata::Client& client, BucketId bucket, const std::string& key,
                                          bool is_prefix) {
  if (client.applied_feature_level() < kLevelOfTables) co_return std::vector<Table>();
  if (client.applied_feature_level() >= kLevelOfTableAtKey) {
    const metadata::GetTableAtKey query{bucket, key};
    CO_TRY_LET(const std::optional<Table> owner, co_await client.read(query));
    if (owner) co_return std::vector{*owner};
    if (!is_prefix) co_return std::vector<Table>();
  }
  const metadata::OverlapsTableLocation folder{bucket, key.substr(0, key.rfind('/') + 1)};
  CO_TRY_LET(const bool overlaps, co_await client.read(folder));
  if (!overlaps) co_return std::vector<Table>();
  const auto matches = [&key, is_prefix](const Table& table) {
    return holds_key(table, key) || (is_prefix && table.pointer.location && table.pointer.location->starts_with(key));
  };
  co_return co_await find_tables(client, bucket, matches);
}

/// `table` is null for any table of the bucket.
std::optional<identity::Decision> table_deny_of(const Decider& decide, std::string_view action, std::string_view bucket,
                                                const Table* table) {
  const bool reads = action.starts_with("s3:Get") || action == "s3:RestoreObject";
  const std::string name = table != nullptr ? resource_name(table->name) : "table/";
  const identity::Decision decision =
      decide(reads ? policy::kReadTableData : policy::kWriteTableData,
             {.bucket = bucket, .name = name, .all_below = table == nullptr, .only_table_deny = true});
  if (decision.reason != identity::Decision::Reason::explicit_deny) return std::nullopt;
  return decision;
}

}  // namespace

std::string resource_name(const metadata::TableName& name) {
  std::string levels;
  for (const std::string& level : name.levels) levels += (levels.empty() ? "" : ".") + percent_encoded(level, "-_");
  if (levels.empty()) return levels;
  return name.name.empty() ? "namespace/" + levels : "table/" + levels + '/' + percent_encoded(name.name, "-_");
}

std::string table_arn(std::string_view bucket, const metadata::TableName& name) {
  std::string arn;
  identity::append_resource_arn(arn, "s3tables:", bucket, resource_name(name));
  return arn;
}

Task<std::vector<Table>> find_tables(metadata::Client& client, BucketId bucket,
                                     std::function<bool(const Table&)> matches) {
  std::vector<Table> tables;
  for (metadata::ListAllTables query{.scope = bucket};;) {
    CO_TRY_LET(const auto page, co_await client.read(query));
    std::ranges::copy_if(page.rows, std::back_inserter(tables), matches);
    if (!page.truncated) co_return tables;
    query.after_bucket = page.rows.back().bucket;
    query.after_id = page.rows.back().id;
  }
}

Task<std::vector<Table>> find_tables_of_key(metadata::Client& client, BucketId bucket, std::string key,
                                            bool is_prefix) {
  if (is_prefix) co_return co_await find_by_location(client, bucket, key, true);
  CO_TRY_LET(std::vector<Table> tables, co_await find_pinning_tables(client, bucket, key));
  if (std::ranges::any_of(tables, [&key](const Table& table) { return !table.purge && holds_key(table, key); }))
    co_return tables;
  CO_TRY_LET(const std::vector<Table> owners, co_await find_by_location(client, bucket, key, false));
  tables.insert(tables.end(), owners.begin(), owners.end());
  co_return tables;
}

Task<std::optional<metadata::TableName>> find_committing_table(metadata::Client& client, BucketId bucket,
                                                               std::string key) {
  CO_TRY_LET(const std::vector<Table> tables, co_await find_pinning_tables(client, bucket, key));
  const auto table =
      std::ranges::find_if(tables, [&key](const Table& each) { return !each.purge && holds_key(each, key); });
  co_return table == tables.end() ? std::nullopt : std::optional(table->name);
}

Result<> check_gains_nothing(const Access& access, const Resource& moved) {
  std::vector actions(policy::kTableRights.begin(), policy::kTableRights.end());
  for (const policy::ScopedAction& action : policy::kScopedActions) {
    if (action.on == policy::ScopedAction::On::tables) actions.push_back(action.name);
  }
  for (const std::string_view action : actions) {
    if (access.check_policies(action, moved)) continue;
    return client_error(Errc::access_denied, "The rename would give you " + std::string(action));
  }
  return Unit{};
}

bool may_meet_table_deny(const Decider& decide, std::string_view action, const Resource& file) {
  if (!action.starts_with("s3:") || file.any_key || (file.name.empty() && !is_about_every_key(file))) return false;
  return table_deny_of(decide, action, file.bucket, nullptr).has_value();
}

Task<std::optional<identity::Decision>> find_table_deny(metadata::Client& client, BucketId bucket, Decider decide,
                                                        std::string_view action, Resource file) {
  if (!may_meet_table_deny(decide, action, file)) co_return std::optional<identity::Decision>();
  const bool is_trash = file.name.starts_with(metadata::kTrashRoot);
  const std::string key(metadata::key_before_trash(file.name));
  std::vector<Table> tables;
  if (!is_trash || !key.empty()) {
    CO_TRY_LET(tables, co_await find_tables_of_key(client, bucket, key, is_about_every_key(file)));
  }
  if (is_trash) {
    // The files of a purged table could belong to any name, also if another table has taken their location.
    const std::string_view folder = file.name.substr(metadata::kTrashRoot.size());
    const auto owns = [folder](const Table& table) { return folder.starts_with(table.pointer.uuid + '/'); };
    if (std::ranges::none_of(tables, owns)) co_return table_deny_of(decide, action, file.bucket, nullptr);
  }
  for (const Table& table : tables) {
    if (auto denial = table_deny_of(decide, action, file.bucket, &table)) co_return denial;
  }
  co_return std::optional<identity::Decision>();
}

}  // namespace firn::gateway
