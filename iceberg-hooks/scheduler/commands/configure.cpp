// Policies and the guard.
#include <algorithm>

#include "commands/retain_rows.h"
#include "firn/base/log.h"
#include "firn/base/retry.h"
#include "firn/base/try.h"
#include "firn/iceberg/caller.h"
#include "firn/iceberg/compaction.h"
#include "firn/iceberg/json_shape.h"
#include "firn/iceberg/s3_path.h"
#include "firn/iceberg/table_commands.h"
#include "firn/metadata/table_queue.h"
#include "firn/metadata/tiers.h"
#include "kept_versions.h"
#include "records.h"
#include "tables.h"

namespace firn::iceberg {
namespace {

namespace json = boost::json;
using Settings = TableCommands::Settings;

constexpr int kAttemptsMax = 10;

/// The stored form of a policy after `changes`. Empty if no setting is left. `table_uuid` is set for a remote table.
Result<std::string> changed_policy(std::string_view stored, const Settings& changes, const std::string& table_uuid) {
  TRY_LET(Policy policy, decode_policy(stored));
  const Policy empty{.table_uuid = table_uuid};
  if (policy.table_uuid != table_uuid) policy = empty;
  // Only a policy of release 0.3.0 has expiry on and keeps metadata files. It does so until it is set again.
  const bool keeps_metadata = turns_expiry_on(policy) && !policy.expires_metadata;
  Policy asked;
  for (const auto& [name, text] : changes) {
    TRY(change_policy(policy, name, text));
    TRY(change_policy(asked, name, text));
  }
  policy.expires_metadata = turns_expiry_on(policy) && (!keeps_metadata || turns_expiry_on(asked));
  TRY(check_policy(policy));
  return policy == empty ? std::string() : metadata::encode_value(policy);
}

/// Rejects settings that would not be used.
Task<> check_usable(SchedulerContext& context, const QualifiedName& target, const Settings& changes) {
  Policy policy;
  for (const auto& [name, text] : changes) CO_TRY(change_policy(policy, name, text));
  if (!policy.extra_location.empty() && target.name.name.empty()) {
    co_return client_error(Errc::invalid_argument, "Only a single table can have an extra location.");
  }
  constexpr std::uint32_t kLevelOfLongTermPoints = 5;  // An earlier release would expire their snapshots.
  if ((policy.daily_points || policy.monthly_points) &&
      context.metadata.applied_feature_level() < kLevelOfLongTermPoints) {
    co_return client_error(Errc::feature_level_required,
                           "Daily and monthly points need feature level 5. Run `firn raise-level`.");
  }
  const bool follows_advice = policy.cluster_by == kAdvisedColumns;
  if (!has_cold_tier(policy) && !follows_advice) co_return Unit{};
  CO_TRY_LET(const TableScope scope, co_await find_scope(context, target.scope));
  if (scope.catalog && follows_advice) {
    co_return client_error(Errc::invalid_argument,
                           "Firn sees only the scans of the built-in catalog. Name the columns.");
  }
  if (!has_cold_tier(policy)) co_return Unit{};
  if (scope.catalog) {
    co_return client_error(Errc::invalid_argument, "Only tables of the built-in catalog can have a cold tier.");
  }
  CO_TRY_LET(const auto tier,
             co_await read_entry(context.metadata, metadata::kClusterScope, metadata::kTierKind, policy.cold_tier));
  if (tier) co_return Unit{};
  co_return client_error(Errc::invalid_argument,
                         "There is no tier " + policy.cold_tier + ". Add it with `firn tier add`.");
}

Task<> change_policy_entry(metadata::Client& client, BucketId scope, std::string key, const Settings& changes,
                           std::string table_uuid) {
  for (Retry retry(kAttemptsMax);;) {
    CO_TRY_LET(const auto stored, co_await read_entry(client, scope, kPolicyKind, key));
    CO_TRY_LET(const std::string value, changed_policy(stored ? stored->value : std::string(), changes, table_uuid));
    metadata::ChangeEntries command{.scope = scope};
    command.changes.push_back(value.empty() ? remove_entry(kPolicyKind, key) : put_entry(kPolicyKind, key, value));
    command.changes.back().expected = stored ? stored->revision : metadata::kAbsent;
    const auto changed = co_await metadata::change_entries(client, std::move(command));
    if (changed) co_return Unit{};
    if (!retry.again_on(changed, Errc::revision_mismatch)) co_return changed.error();
  }
}

Task<> check_extra_location(const OpenTable& table, std::string_view folder,
                            const TableCommands::MayDelete& may_delete) {
  const auto prefix = key_in(table.bucket.name, folder);
  if (!prefix) {
    co_return client_error(Errc::invalid_argument,
                           fmt::format("extra_location must be in the table's bucket, {}.", table.bucket.name));
  }
  co_return co_await may_delete(table.bucket.name, *prefix);
}

Task<PolicyLevels> table_policy(SchedulerContext& context, const std::string& name, const Settings& changes,
                                const TableCommands::MayDelete& may_delete, const RetentionPlan& retention) {
  CO_TRY_LET(FoundTable table, co_await find_table(context, name));
  const std::optional<metadata::EntryFence> no_fence;
  const auto open = co_await open_table(context, table.key, no_fence);
  const TableMetadata* const document = metadata_or_null(open);
  if (changes.empty() && !retention.applies) co_return co_await read_policies(context, table.key, table.row, document);
  Policy asked;
  for (const auto& [setting, text] : changes) CO_TRY(change_policy(asked, setting, text));
  if (const std::vector<std::string> columns = cluster_columns(asked); !columns.empty()) {
    if (!open) co_return open.error();
    CO_TRY(find_cluster_columns(*document, columns));
  }
  if (!asked.extra_location.empty()) {
    if (!open) co_return open.error();
    CO_TRY(co_await check_extra_location(*open, asked.extra_location, may_delete));
  }
  std::string uuid;
  if (table.key.is_remote()) {
    if (!open) co_return open.error();
    uuid = open->version.metadata->uuid();
  }
  if (table.row) {
    metadata::ConfigureTable command{.bucket = table.key.bucket, .id = table.key.id};
    CO_TRY_LET(Policy stored, decode_policy(table.row->policy));
    if (retention.applies) set_row_retention(stored, retention.rule);
    CO_TRY_LET(command.policy, changed_policy(metadata::encode_value(stored), changes, uuid));
    CO_TRY_LET(table.row, co_await context.metadata.execute(std::move(command)));
  } else {
    CO_TRY(co_await change_policy_entry(context.metadata, table.key.scope(), table.key.text(), changes, uuid));
  }
  std::vector<std::string> keys(1, table.key.text());
  CO_TRY(co_await queue_tables(context.metadata, table.key.scope(), std::move(keys)));
  co_return co_await read_policies(context, table.key, table.row, document);
}

/// Has all tables of a warehouse or catalog checked against its new policy.
Task<> queue_all(metadata::Client& client, const TableScope& scope) {
  std::vector<std::string> keys;
  if (scope.warehouse) {
    const std::function<void(const std::vector<metadata::Table>&)> note = [&](const auto& rows) {
      for (const metadata::Table& row : rows) keys.push_back(metadata::table_key(row.bucket, row.id));
    };
    CO_TRY(co_await for_each_table_page(client, scope.warehouse->id, note));
    const BucketId group = metadata::group_scope(metadata::group_of(scope.warehouse->id));
    co_return co_await queue_tables(client, group, std::move(keys));
  }
  // The poll queues the tables that have no schedule yet.
  const metadata::ListEntries query{.scope = metadata::kClusterScope,
                                    .kind = std::string(TableSchedule::kKind),
                                    .prefix = catalog_key(scope.catalog.value().id)};
  const std::function<bool(const metadata::Entry&)> note = [&](const auto& entry) {
    return keys.push_back(entry.key), true;
  };
  CO_TRY(co_await for_each_entry(client, query, note));
  co_return co_await queue_tables(client, metadata::kClusterScope, std::move(keys));
}

/// Only resets may go to a namespace that does not exist, so that a typing error does not pass for a protection.
Task<> check_namespace(SchedulerContext& context, const TableScope& scope, const metadata::NamespaceName& levels,
                       const Settings& changes) {
  constexpr std::uint32_t kLevelOfNamespacePolicies = 4;  // An earlier release would expire what such a policy keeps.
  if (!changes.empty() && std::ranges::all_of(changes, [](const auto& each) { return each.second == "default"; })) {
    co_return Unit{};
  }
  if (scope.warehouse) {
    const metadata::GetNamespace query{scope.warehouse->id, levels};
    const auto found = co_await context.metadata.read(query);
    if (found.code() == Errc::no_such_namespace) co_return invalid("There is no namespace {}.", display_name(levels));
    CO_TRY(found);
  }
  if (changes.empty() || context.metadata.applied_feature_level() >= kLevelOfNamespacePolicies) co_return Unit{};
  co_return client_error(Errc::feature_level_required,
                         "A namespace's policy needs feature level 4. Run `firn raise-level`.");
}

Task<PolicyLevels> parent_policy(SchedulerContext& context, const QualifiedName& target, const Settings& changes) {
  CO_TRY_LET(const TableScope scope, co_await find_scope(context, target.scope));
  const metadata::NamespaceName& path = target.name.levels;
  const TableKey key = scope.catalog ? TableKey{.catalog_id = scope.catalog->id} : TableKey{scope.warehouse.value().id};
  if (!path.empty()) CO_TRY(co_await check_namespace(context, scope, path, changes));
  if (!changes.empty()) {
    CO_TRY(co_await change_policy_entry(context.metadata, key.bucket, policy_key(key, path), changes, ""));
    CO_TRY(co_await queue_all(context.metadata, scope));
  }
  CO_TRY_LET(PolicyLevels levels, co_await read_policies_above(context, key, path));
  levels.properties = Policy();
  co_return levels;
}

/// Where the files of a policy's tables are by default.
struct PolicyPlace {
  metadata::Bucket bucket;
  std::string prefix;
};

/// Nothing for another catalog and its namespaces, whose tables can be in any bucket.
Task<std::optional<PolicyPlace>> find_policy_place(SchedulerContext& context, const std::string& target,
                                                   const QualifiedName& parsed) {
  if (parsed.name.name.empty()) {
    CO_TRY_LET(const TableScope scope, co_await find_scope(context, parsed.scope));
    if (!scope.warehouse) co_return std::optional<PolicyPlace>();
    PolicyPlace place{*scope.warehouse};
    for (const std::string& level : parsed.name.levels) place.prefix += level + '/';
    co_return std::optional(std::move(place));
  }
  CO_TRY_LET(const FoundTable table, co_await find_table(context, target));
  if (table.row) {
    CO_TRY_LET(const metadata::Bucket bucket, co_await context.metadata.find_bucket(parsed.scope));
    co_return std::optional(PolicyPlace{bucket, table.row->pointer.location.value_or("")});
  }
  const std::optional<metadata::EntryFence> no_fence;
  CO_TRY_LET(const OpenTable open, co_await open_table(context, table.key, no_fence));
  const std::string prefix = prefix_of_location(open.bucket.name, open.version.metadata->location());
  co_return std::optional(PolicyPlace{open.bucket, prefix});
}

/// A commit can move a table's location, so the right must cover the whole bucket. A reset needs it too, because the
/// level above may have the setting on.
Task<> check_delete_versions(SchedulerContext& context, const std::string& target, const QualifiedName& parsed,
                             const Settings& changes, const TableCommands::MayDelete& may_delete_versions) {
  constexpr std::uint32_t kLevelOfDeleteVersions = 5;  // An earlier release ignores the setting, and can drop it.
  if (std::ranges::count(changes, "delete_versions", &Settings::value_type::first) == 0) co_return Unit{};
  Policy asked;
  for (const auto& [name, text] : changes) CO_TRY(change_policy(asked, name, text));
  if (asked.delete_versions && context.metadata.applied_feature_level() < kLevelOfDeleteVersions) {
    co_return client_error(Errc::feature_level_required,
                           "delete_versions needs feature level 5. Run `firn raise-level`.");
  }
  if (asked.delete_versions == 0) co_return Unit{};
  CO_TRY_LET(const std::optional<PolicyPlace> place, co_await find_policy_place(context, target, parsed));
  if (!place && !asked.delete_versions) co_return Unit{};
  if (!place) co_return invalid("The tables of another catalog can be in any bucket. Set delete_versions for each.");
  if (!may_delete_versions) co_return Errc::access_denied;
  co_return co_await may_delete_versions(place->bucket.name, "");
}

/// Empty unless the policy has cleanup on, and that frees no space.
Task<std::string> warn_of_kept_versions(SchedulerContext& context, const std::string& target,
                                        const QualifiedName& parsed, Policy policy) {
  if (policy.delete_versions || !(is_on(policy.expire) || is_on(policy.orphans))) co_return std::string();
  CO_TRY_LET(const std::optional<PolicyPlace> place, co_await find_policy_place(context, target, parsed));
  if (!place) co_return std::string();
  CO_TRY_LET(const bool keeps, co_await keeps_old_versions(context.metadata, place->bucket.id, place->prefix));
  co_return keeps ? kept_versions_warning(place->bucket.name, target) : std::string();
}

}  // namespace

Task<json::object> TableCommands::policy(std::string target, Settings changes, MayDelete may_delete,
                                         MayDelete may_delete_versions) {
  CO_TRY_LET(const QualifiedName parsed, parse_target(target));
  CO_TRY_LET(const RetentionChange asked, take_retention_change(changes));
  CO_TRY(co_await check_usable(context_, parsed, changes));
  CO_TRY(co_await check_delete_versions(context_, target, parsed, changes, may_delete_versions));
  CO_TRY_LET(const RetentionPlan retention, co_await plan_retention(context_, target, asked));
  if (retention.is_preview()) changes.clear();
  auto change = parsed.name.name.empty() ? parent_policy(context_, parsed, changes)
                                         : table_policy(context_, target, changes, may_delete, retention);
  CO_TRY_LET(const PolicyLevels levels, co_await std::move(change));
  for (const auto& [name, text] : changes) log::info("table policy of {}: {} is {}", target, name, text);
  json::object result{{"target", target}, {"policy", levels.describe()}};
  // The policy is stored, so a table that cannot be loaded must not fail the command.
  const auto warning = co_await warn_of_kept_versions(context_, target, parsed, levels.effective());
  json::array warnings = retention_warnings(retention, levels.effective(), target);
  if (warning && !warning->empty()) warnings.emplace_back(*warning);
  if (!warnings.empty()) result["warnings"] = std::move(warnings);
  if (retention.rule) result["retention"] = retention.preview;
  if (retention.applies) {
    const json::string& age = result.at("policy").at("retain_rows").at("value").as_string();
    log::info("table policy of {}: retain_rows is {}{}", target, age.c_str(),
              retention.rule ? " by " + levels.retain_by : "");
  }
  co_return result;
}

Result<std::string> TableCommands::restorable_policy(std::string_view stored) {
  TRY_LET(Policy policy, decode_policy(stored));
  TRY(change_policy(policy, "cold_tier", "default"));
  set_row_retention(policy, std::nullopt);  // It would remove the rows that the restore brings back.
  return policy == Policy() ? std::string() : metadata::encode_value(policy);
}

Task<json::object> TableCommands::set_guard(std::string table, bool on) {
  CO_TRY_LET(const FoundTable found, co_await find_table(context_, table));
  if (!found.row) co_return client_error(Errc::invalid_argument, "Only tables of the built-in catalog have a guard.");
  metadata::ConfigureTable command{.bucket = found.key.bucket, .id = found.key.id, .guard_off = !on};
  if (!on || found.row->guard_off) {
    CO_TRY_LET(Policy policy, decode_policy(found.row->policy));
    policy.was_unguarded = true;
    command.policy = metadata::encode_value(policy);
  }
  CO_TRY_LET(const metadata::Table changed, co_await context_.metadata.execute(command));
  log::info("the guard of table {} is {}", table, on ? "on" : "off");
  co_return json::object{{"table", table}, {"guard", !changed.guard_off}};
}

}  // namespace firn::iceberg
