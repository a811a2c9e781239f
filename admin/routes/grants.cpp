// `firn grant`, `firn revoke` and `firn grants`.
#include <fmt/format.h>

#include <algorithm>
#include <boost/json/serialize.hpp>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "firn/base/sleep.h"
#include "firn/base/try.h"
#include "firn/gateway/bucket_access.h"
#include "firn/gateway/journal.h"
#include "firn/gateway/system_tables.h"
#include "firn/gateway/table_files.h"
#include "firn/objects/store.h"
#include "grants/holdings.h"
#include "identity_request.h"
#include "route_rights.h"

namespace firn::server {
namespace {

namespace json = boost::json;
using iceberg::kOptional;
using iceberg::Shape;
using identity::Entity;
using identity::EntityKind;
using identity::Transaction;

constexpr std::array kGranteeKinds{EntityKind::user, EntityKind::group, EntityKind::role};

/// An authorised request to add or remove a grant.
struct GrantChange {
  Grant grant;
  bool is_by_team = false;  ///< The caller's right covers the target, but not the server.
  bool is_bucket_missing = false;
  std::optional<metadata::Bucket> bucket = {};
  std::vector<metadata::Table> tables = {};  ///< The tables in the target, or with a location in its prefix.
};

Result<GrantTarget> grant_target(const IdentityRequest& request) {
  TRY(request.expect({{"level", Shape::string, kOptional},
                      {"target", Shape::string},
                      {"prefix", Shape::string, kOptional},
                      {"user", Shape::string, kOptional},
                      {"group", Shape::string, kOptional},
                      {"role", Shape::string, kOptional}}));
  return parse_grant_target(request.text("target"),
                            request.has("prefix") ? std::optional(request.text("prefix")) : std::nullopt);
}

Result<Entity> grantee(const IdentityRequest& request, const identity::View& view) {
  std::vector kinds(kGranteeKinds.begin(), kGranteeKinds.end());
  std::erase_if(kinds, [&request](EntityKind kind) { return !request.has(name_of(kind)); });
  if (kinds.size() != 1) return iceberg::invalid("Name one of user, group and role.");
  return require_entity(view, kinds.front(), request.account, request.text(name_of(kinds.front())));
}

json::object grant_json(const Entity& entity, const GrantTarget& target) {
  return {
      {"kind", name_of(entity.kind)},        {"bucket", target.bucket},         {"name", entity.name},
      {"target", grant_target_text(target)}, {"scope", describe_grant(target)}, {"policy", grant_policy_name(target)}};
}

Task<bool> names_system_table(objects::Store& store, const GrantTarget& target) {
  if (target.table.empty() || target.levels.size() != 1) co_return false;
  // A journal's name is reserved only when the first journal starts.
  if (target.bucket == gateway::kJournalWarehouse && target.table == gateway::kJournalTable) co_return true;
  const std::string name = gateway::resource_name(target.tables().name);
  co_return co_await gateway::is_system_table(store, target.bucket, name.substr(name.find('/') + 1));
}

Task<GrantChange> admit_grant_change(const IdentityRequest& request, objects::Store& store) {
  const RouteRequest& route = request.route;
  GrantChange change{.is_by_team = !is_platform_wide(route)};
  CO_TRY_LET(change.grant.target, grant_target(request));
  const GrantTarget& target = change.grant.target;
  if (!target.prefix) CO_TRY(co_await check_whole(*route.http.access, route.action, target.tables()));
  CO_TRY_LET(change.grant.is_system_table, co_await names_system_table(store, target));
  const bool needs_platform = target.prefix || change.grant.is_system_table ||
                              request.account != identity::kDefaultAccount ||
                              !identity::has_resource_mark(&request.caller());
  if (needs_platform && change.is_by_team) {
    const gateway::Resource server;
    CO_TRY(co_await route.http.access->check(route.action, server));
  }
  const auto bucket = co_await store.find_bucket(target.bucket);
  // The rest serves only warnings, so a revocation works while the bucket's metadata group is down.
  change.is_bucket_missing = bucket.code() == Errc::no_such_bucket;
  if (!bucket) co_return change;
  change.bucket = *bucket;
  const auto is_covered = [&target](const metadata::Table& table) {
    if (!target.prefix) return iceberg::is_within(table.name, target.tables().name);
    return table.pointer.location && table.pointer.location->starts_with(*target.prefix);
  };
  const auto tables = co_await gateway::find_tables(store.metadata(), bucket->id, is_covered);
  change.tables = tables.value_or({});
  co_return change;
}

/// The rules for identities' administrators keep derived credentials from gaining rights. A team's grant has no right
/// that its caller lacks, so it needs only the rules here.
Task<> commit_grant_change(const IdentityRequest& request, const GrantChange& change, identity::Directory& directory,
                           std::function<Result<>(Entity&)> apply) {
  const identity::Edit edit = [&](Transaction& transaction) -> Result<> {
    TRY_LET(Entity entity, grantee(request, transaction));
    const std::string name = grant_policy_name(change.grant.target);
    const auto is_edited = [&name](const auto& each) { return each.first == name && !read_grant(name, each.second); };
    if (change.is_by_team && std::ranges::any_of(entity.inline_policies, is_edited)) {
      return client_error(Errc::access_denied, fmt::format("The inline policy {} was changed by hand.", name));
    }
    TRY(apply(entity));
    TRY(transaction.put(std::move(entity)));
    return Unit{};
  };
  if (change.is_by_team) co_return co_await directory.change(edit);
  co_return co_await identity::change_as(directory, request.route.http.identity.principal, edit);
}

/// Returns the document that it removed.
std::optional<std::string> remove_grant(Entity& entity, const GrantTarget& target) {
  const auto found =
      std::ranges::find(entity.inline_policies, grant_policy_name(target), &identity::NameValues::value_type::first);
  if (found == entity.inline_policies.end()) return std::nullopt;
  std::string document = std::move(found->second);
  entity.inline_policies.erase(found);
  return document;
}

json::object add_grant(Entity& entity, Grant grant) {
  const std::string name = grant_policy_name(grant.target);
  const std::optional<std::string> removed = remove_grant(entity, grant.target);
  json::object granted = grant_json(entity, grant.target);
  json::array& warnings = granted["warnings"].emplace_array();
  // The Helm chart and scripts repeat their grants at every upgrade, which must not widen them.
  const std::optional<Grant> before = removed ? read_grant(name, *removed) : std::nullopt;
  if (grant.administers && before && before->level == GrantLevel::admin && !before->administers) {
    grant.administers = false;
    warnings.emplace_back(
        "This grant is from an earlier release, and does not cover maintenance and sharing. To add them, revoke it and "
        "grant it again.");
  }
  const std::string document = json::serialize(grant_document(grant));
  entity.inline_policies.emplace_back(name, document);
  granted["level"] = kGrantLevels.at(static_cast<std::size_t>(grant.level));
  granted["replaced"] = removed.has_value();
  granted["document"] = document;
  return granted;
}

/// A role session also counts as each user and role that it descends from.
bool would_outlast(const identity::Principal& caller, const Entity& holder, const Grant& grant,
                   const identity::View& view) {
  const bool is_group_admin = holder.kind == EntityKind::group && grant.level == GrantLevel::admin;
  if (is_group_admin && std::ranges::count(caller.session.group_names, holder.name) > 0) return true;
  const auto benefits = [&](const std::string& id) {
    const Entity* const user = view.entity_by_id(id);
    return id == holder.id || (is_group_admin && user != nullptr && std::ranges::count(user->groups, holder.id) > 0);
  };
  return benefits(caller.id) ||
         std::ranges::any_of(caller.session.origins, [&](const auto& origin) { return benefits(origin.first); });
}

/// Why the grant gives nothing now. Empty if it does, or if that is unknown.
boost::asio::awaitable<std::string> find_grant_obstacle(objects::Store& store, const GrantChange& change,
                                                        std::string account) {
  const GrantTarget& target = change.grant.target;
  const auto missing = [](std::string_view kind, const std::string& name) {
    return fmt::format("The {} {} does not exist. The grant applies once it does.", kind, name);
  };
  if (!change.bucket) co_return change.is_bucket_missing ? missing("bucket", target.bucket) : "";
  if (const auto labels = co_await gateway::read_labels(store, change.bucket->id);
      labels && labels->account != account) {
    co_return fmt::format("The bucket {} belongs to another account. Its bucket policy must also allow the access.",
                          target.bucket);
  }
  if (target.levels.empty() || !change.tables.empty()) co_return "";
  if (!target.table.empty()) {
    const metadata::GetTable view{.bucket = change.bucket->id, .name = target.tables().name};
    co_return (co_await store.metadata().read(view)) ? "" : missing("table", grant_target_text(target));
  }
  const metadata::GetNamespace query{change.bucket->id, target.levels};
  const auto found = co_await store.metadata().read(query);
  co_return found.code() == Errc::no_such_namespace ? missing("namespace", grant_target_text(target)) : "";
}

/// Whether some table or object is in both. A whole warehouse also selects the grants for its objects.
bool selects_grant(const GrantTarget& asked, const GrantTarget& granted) {
  if (asked.bucket != granted.bucket) return false;
  if (asked.prefix && granted.prefix)
    return asked.prefix->starts_with(*granted.prefix) || granted.prefix->starts_with(*asked.prefix);
  if (asked.prefix || granted.prefix) return !asked.prefix && asked.levels.empty();
  const metadata::TableName first = asked.tables().name, second = granted.tables().name;
  return iceberg::is_within(first, second) || iceberg::is_within(second, first);
}

/// All of the account, or the one that a parameter names. A user comes with its groups.
Result<std::vector<const Entity*>> reviewed_entities(const IdentityRequest& request, const identity::View& view) {
  std::vector<const Entity*> entities;
  for (const EntityKind kind : kGranteeKinds) {
    const std::string name = request.route.http.parameter(name_of(kind));
    if (name.empty()) continue;
    TRY_LET(const Entity named, require_entity(view, kind, request.account, name));
    entities.push_back(view.entity_by_id(named.id));
    for (const std::string& id : named.groups) entities.push_back(view.entity_by_id(id));
  }
  std::erase(entities, nullptr);
  if (!entities.empty()) return entities;
  for (const EntityKind kind : kGranteeKinds)
    std::ranges::copy(view.entities(kind, request.account), std::back_inserter(entities));
  return entities;
}

}  // namespace

Task<json::object> grant_access(const RouteRequest& route, identity::Directory& directory, objects::Store& store) {
  CO_TRY_LET(const identity::SnapshotPtr snapshot, co_await directory.current());
  CO_TRY_LET(const IdentityRequest request, identity_request(route, *snapshot));
  CO_TRY_LET(GrantChange change, co_await admit_grant_change(request, store));
  Grant& grant = change.grant;
  const auto* const level = std::ranges::find(kGrantLevels, request.text("level"));
  if (level == kGrantLevels.end()) co_return iceberg::invalid("The level must be read, write or admin.");
  grant.level = static_cast<GrantLevel>(level - kGrantLevels.begin());
  grant.administers = grant.level == GrantLevel::admin && !grant.target.prefix && !grant.is_system_table;
  if (change.is_by_team) {
    const Result<> holds = co_await check_holds(*route.http.access, grant);
    if (holds.code() == Errc::access_denied) {
      co_return client_error(Errc::access_denied,
                             "You can grant only the rights that you hold. " + holds.error().message);
    }
    CO_TRY(holds);
  }
  json::object granted;
  const auto add = [&](Entity& entity) -> Result<> {
    if (change.is_by_team && would_outlast(request.caller(), entity, grant, *snapshot)) {
      return client_error(
          Errc::access_denied,
          "You cannot grant to yourself, or grant admin to a group of yours. That would outlast your own right.");
    }
    granted = add_grant(entity, grant);
    return Unit{};
  };
  CO_TRY(co_await commit_grant_change(request, change, directory, add));
  const std::string obstacle = co_await find_grant_obstacle(store, change, request.account);
  if (!obstacle.empty()) granted["warnings"].as_array().emplace_back(obstacle);
  co_return granted;
}

Task<json::object> revoke_access(const RouteRequest& route, identity::Directory& directory, objects::Store& store) {
  CO_TRY_LET(const identity::SnapshotPtr snapshot, co_await directory.current());
  CO_TRY_LET(const IdentityRequest request, identity_request(route, *snapshot));
  CO_TRY_LET(const GrantChange change, co_await admit_grant_change(request, store));
  const GrantTarget& target = change.grant.target;
  json::object revoked;
  const auto remove = [&](Entity& entity) -> Result<> {
    revoked = grant_json(entity, target);
    if (remove_grant(entity, target)) return Unit{};
    return client_error(Errc::no_such_entity, fmt::format("The {} {} has no grant for exactly {}.",
                                                          name_of(entity.kind), entity.name, describe_grant(target)));
  };
  CO_TRY(co_await commit_grant_change(request, change, directory, remove));
  if (!target.prefix || change.tables.empty()) co_return revoked;
  const std::string more = change.tables.size() > 1 ? fmt::format(" and {} more", change.tables.size() - 1) : "";
  revoked["warnings"].emplace_array().emplace_back(
      fmt::format("This folder holds the table {}{}. Rights to a table still reach its files: see `firn table access`.",
                  iceberg::qualified_name(target.bucket, change.tables.front().name), more));
  co_return revoked;
}

Task<json::object> list_grants(const RouteRequest& route, identity::Directory& directory) {
  CO_TRY_LET(const identity::SnapshotPtr snapshot, co_await directory.current());
  CO_TRY_LET(const IdentityRequest request, identity_request(route, *snapshot));
  std::optional<GrantTarget> asked;
  if (const std::string text = route.http.parameter("target"); !text.empty()) {
    CO_TRY_LET(const GrantTarget target, parse_grant_target(text, std::nullopt));
    CO_TRY(co_await check_part_of(route, target.bucket));
    asked = target;
  }
  CO_TRY_LET(const std::vector<const Entity*> entities, reviewed_entities(request, *snapshot));
  RowRights rights(route);
  json::array rows;
  for (const Entity* entity : entities) {
    for (const auto& [name, document] : entity->inline_policies) {
      const std::optional<Grant> grant = read_grant(name, document);
      if (!grant || (asked && !selects_grant(*asked, grant->target))) continue;
      // A team also sees the wider grants that reach the tables that it asks about.
      const bool is_wider = asked && iceberg::is_within(asked->tables().name, grant->target.tables().name);
      CO_TRY_LET(const bool is_shown, co_await rights.allows((is_wider ? *asked : grant->target).tables()));
      if (!is_shown) continue;
      json::object& row = rows.emplace_back(grant_json(*entity, grant->target)).get_object();
      row["level"] = kGrantLevels.at(static_cast<std::size_t>(grant->level));
      row["administers"] = grant->administers;
      row["enabled"] = entity->enabled;
    }
    if (!entity->inline_policies.empty()) CO_TRY(co_await try_sleep(std::chrono::seconds(0)));
  }
  co_return json::object{{"grants", std::move(rows)}};
}

}  // namespace firn::server
