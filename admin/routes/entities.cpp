#include <fmt/format.h>

#include <algorithm>
#include <cstdint>
#include <string>
#include <utility>

#include "firn/base/try.h"
#include "identity_request.h"

// Users, groups and roles. The first segment of the path selects the kind.

namespace firn::server {
namespace {

namespace json = boost::json;
using iceberg::kOptional;
using iceberg::Shape;
using identity::Entity;
using identity::EntityKind;
using identity::Transaction;
using identity::View;

EntityKind kind_of(const IdentityRequest& request) {
  const std::string& path = request.route.http.path;
  if (path.starts_with("users")) return EntityKind::user;
  return path.starts_with("groups") ? EntityKind::group : EntityKind::role;
}

Result<Entity> named_entity(const IdentityRequest& request, const View& view) {
  return require_entity(view, kind_of(request), request.account, request.name());
}

json::object entity_summary(const View& view, const Entity& entity) {
  json::object row{{"name", entity.name},
                   {"arn", arn_of(entity)},
                   {"enabled", entity.enabled},
                   {"policies", to_array(attached_names(view, entity))},
                   {"created_unix_ms", entity.created_ms}};
  if (entity.kind == EntityKind::user) row["groups"] = to_array(group_names(view, entity));
  if (is_ldap(entity)) row["ldap"] = entity.ldap && entity.ldap->is_absent ? "absent" : "present";
  if (entity.ldap && !entity.ldap->moved_to.empty()) row["ldap_dn"] = entity.ldap->moved_to;
  return row;
}

json::object to_object(const identity::NameValues& pairs) {
  json::object object;
  for (const auto& [name, value] : pairs) object[name] = value;
  return object;
}

json::object entity_details(const View& view, const Entity& entity) {
  json::object shown = entity_summary(view, entity);
  shown["inline_policies"] = to_object(entity.inline_policies);
  if (entity.kind == EntityKind::group) {
    shown["members"] = names_of(members_of(view, entity));
    return shown;
  }
  shown["boundary"] = entity.boundary;
  shown["tags"] = to_object(entity.tags);
  if (entity.kind == EntityKind::role) {
    shown["trust_policy"] = entity.trust_policy;
    shown["max_session_seconds"] = entity.max_session_seconds;
  } else {
    json::array keys;
    for (const auto* key : view.keys(entity.account, entity.id)) keys.push_back(key_json(view, *key));
    shown["keys"] = std::move(keys);
  }
  return shown;
}

/// Adding and changing take the same members.
Result<> check_entity_body(const IdentityRequest& request) {
  constexpr iceberg::Member kEnabled{"enabled", Shape::boolean, kOptional},
      kAttach{"attach", Shape::string_list, kOptional}, kDetach{"detach", Shape::string_list, kOptional};
  if (kind_of(request) == EntityKind::user) {
    return request.expect(
        {kEnabled, kAttach, kDetach, {"join", Shape::string_list, kOptional}, {"add_key", Shape::boolean, kOptional}});
  }
  if (kind_of(request) == EntityKind::group) {
    return request.expect({kEnabled,
                           kAttach,
                           kDetach,
                           {"add_members", Shape::string_list, kOptional},
                           {"remove_members", Shape::string_list, kOptional}});
  }
  return request.expect({kEnabled,
                         kAttach,
                         kDetach,
                         {"trust_policy", Shape::string, kOptional},
                         {"max_session_seconds", Shape::count, kOptional}});
}

Result<> set_entity_fields(const IdentityRequest& request, const View& view, Entity& entity) {
  if (request.has("enabled")) entity.enabled = request.flag("enabled");
  if (request.has("trust_policy")) entity.trust_policy = request.text("trust_policy");
  if (const auto seconds = iceberg::optional_number(request.body, "max_session_seconds")) {
    entity.max_session_seconds = static_cast<std::uint32_t>(std::min<std::int64_t>(*seconds, UINT32_MAX));
  }
  for (const bool attach : {true, false}) {
    for (const std::string& name : request.texts(attach ? "attach" : "detach")) {
      TRY_LET(const identity::ManagedPolicy policy, require_policy(view, entity.account, name));
      if (!identity::set_listed(entity.attached, arn_of(policy), attach) && !attach) {
        return client_error(Errc::no_such_entity, "The policy " + name + " is not attached to " + entity.name + ".");
      }
    }
  }
  for (const std::string& name : request.texts("join")) {
    TRY_LET(const Entity group, require_entity(view, EntityKind::group, entity.account, name));
    identity::set_listed(entity.groups, group.id, true);
  }
  return Unit{};
}

Result<> set_members(const IdentityRequest& request, Transaction& transaction, const Entity& group) {
  for (const bool add : {true, false}) {
    for (const std::string& name : request.texts(add ? "add_members" : "remove_members")) {
      TRY_LET(Entity user, require_entity(transaction, EntityKind::user, group.account, name));
      if (identity::set_listed(user.groups, group.id, add)) {
        TRY(transaction.put(std::move(user)));
      } else if (!add) {
        return client_error(Errc::no_such_entity, "The user " + name + " is not a member of " + group.name + ".");
      }
    }
  }
  return Unit{};
}

/// One route does what several actions of the other APIs do, and a Deny of those holds here too.
Result<> check_entity_parts(const IdentityRequest& request) {
  constexpr std::string_view kNouns[]{"User", "Group", "Role"};
  const std::string_view noun = kNouns[static_cast<std::size_t>(kind_of(request))];
  const bool is_new = request.route.http.method == "PUT";
  const auto is_given = [&request](std::string_view member) { return !iceberg::items(request.body, member).empty(); };
  const bool is_role = kind_of(request) == EntityKind::role;
  const std::pair<bool, std::string> parts[]{
      {is_given("attach"), fmt::format("iam:Attach{}Policy", noun)},
      {is_given("detach"), fmt::format("iam:Detach{}Policy", noun)},
      {is_given("join") || is_given("add_members"), "iam:AddUserToGroup"},
      {is_given("remove_members"), "iam:RemoveUserFromGroup"},
      {request.flag("add_key"), "iam:CreateAccessKey"},
      {!is_new && request.has("trust_policy"), "iam:UpdateAssumeRolePolicy"},
      {!is_new && is_role && (request.has("enabled") || request.has("max_session_seconds")), "iam:UpdateRole"},
      {!is_new && !is_role && request.has("enabled"),
       fmt::format("admin:{}{}", request.flag("enabled") ? "Enable" : "Disable", noun)}};
  for (const auto& [is_used, part] : parts) {
    if (is_used) TRY(request.check_part(fmt::format("firn:{}{}", is_new ? "Add" : "Change", noun), part));
  }
  return Unit{};
}

JsonResult store(const IdentityRequest& request, Transaction& transaction, Entity entity) {
  TRY(check_entity_body(request));
  TRY(check_entity_parts(request));
  TRY(set_entity_fields(request, transaction, entity));
  TRY_LET(entity, transaction.put(std::move(entity)));
  TRY(set_members(request, transaction, entity));
  if (!request.flag("add_key")) return entity_details(transaction, entity);
  TRY_LET(const auto key, transaction.put(identity::AccessKey{.account = entity.account, .user = entity.id}));
  json::object stored = entity_details(transaction, entity);
  stored["access_key"] = key.id;
  stored["secret_key"] = key.secret;
  return stored;
}

}  // namespace

JsonResult list_entities(const IdentityRequest& request, const View& view) {
  json::array rows;
  for (const Entity* entity : view.entities(kind_of(request), request.account))
    rows.push_back(entity_summary(view, *entity));
  return json::object{{request.route.http.path, std::move(rows)}};
}

JsonResult show_entity(const IdentityRequest& request, const View& view) {
  TRY_LET(const Entity entity, named_entity(request, view));
  return entity_details(view, entity);
}

JsonResult add_entity(const IdentityRequest& request, Transaction& transaction) {
  return store(request, transaction, {.kind = kind_of(request), .account = request.account, .name = request.name()});
}

JsonResult change_entity(const IdentityRequest& request, Transaction& transaction) {
  TRY_LET(Entity entity, named_entity(request, transaction));
  return store(request, transaction, std::move(entity));
}

JsonResult end_sessions(const IdentityRequest& request, Transaction& transaction) {
  TRY_LET(Entity entity, named_entity(request, transaction));
  ++entity.generation;
  TRY_LET(entity, transaction.put(std::move(entity)));
  return entity_summary(transaction, entity);
}

JsonResult remove_entity(const IdentityRequest& request, Transaction& transaction) {
  TRY_LET(const Entity entity, named_entity(request, transaction));
  TRY(transaction.remove(entity, true));
  return json::object{{"name", entity.name}};
}

}  // namespace firn::server
