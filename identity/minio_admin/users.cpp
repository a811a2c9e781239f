#include "users.h"

#include <utility>

#include "firn/base/time_formats.h"
#include "firn/base/try.h"
#include "route_table.h"

namespace firn::minio_admin {

using identity::Entity;
using identity::EntityKind;
using identity::Transaction;
using identity::View;

namespace {

Result<bool> is_enabled(std::string_view status) {
  if (status == "enabled" || status == "disabled") return status == "enabled";
  return invalid("The status must be enabled or disabled.");
}

std::string_view status_of(const Entity& entity) { return entity.enabled ? "enabled" : "disabled"; }

json::object user_json(const View& view, const Entity& user) {
  return {{"status", status_of(user)},
          {"policyName", join_names(attached_names(view, user))},
          {"memberOf", to_array(group_names(view, user))},
          {"updatedAt", iso8601_seconds(user.created_ms)}};
}

Reply set_status(Transaction& transaction, Entity entity, std::string_view status) {
  TRY_LET(entity.enabled, is_enabled(status));
  TRY(transaction.put(std::move(entity)));
  return json::value();
}

/// The route's action covers several rights. A Deny of the one in use holds too.
Result<> check_part(const Call& call, std::string_view action, std::string_view part) {
  return call.http.authorize(action, {.part = part});
}

Result<> check_not_self(const Call& call, const Entity& user) {
  if (call.caller().subject != identity::Subject::user || call.caller().session.id != user.id) return Unit{};
  return fail(kNotAllowed, "Users cannot remove or disable themselves.");
}

Reply remove_group(Transaction& transaction, const Entity& group) {
  if (!members_of(transaction, group).empty()) return fail(kGroupNotEmpty, "The group " + group.name + " has members.");
  TRY(transaction.remove(group, true));
  return json::value();
}

}  // namespace

Result<Entity> put_user(Transaction& transaction, const std::string& name, const std::string& secret, bool enabled) {
  if (secret.empty()) return invalid("The secret key is missing.");
  Entity user{.account = the_account(), .name = name};
  if (const Entity* existing = find_entity(transaction, EntityKind::user, name)) user = *existing;
  identity::AccessKey key{.id = name, .account = the_account()};
  if (const identity::AccessKey* existing = transaction.key(name)) {
    if (user.id.empty() || existing->user != user.id || existing->is_service_account) {
      return fail(kKeyTaken, "The access key " + name + " is already in use.");
    }
    key = *existing;
    if (key.secret != secret) ++user.generation;
  }
  user.enabled = enabled;
  TRY_LET(user, transaction.put(std::move(user)));
  key.user = user.id;
  key.secret = secret;
  TRY(transaction.put(std::move(key)));
  return user;
}

Result<Entity> ensure_group(Transaction& transaction, const std::string& name) {
  if (const Entity* existing = find_entity(transaction, EntityKind::group, name)) return *existing;
  return transaction.put(Entity{.kind = EntityKind::group, .account = the_account(), .name = name});
}

bool names_own_login(const Call& call, const View& /*view*/) {
  const std::string name = call.parameter("accessKey");
  return !is_derived(call.caller()) && name == call.http.identity.access_key && name == call.caller().name;
}

/// Ignores the body's "policy", as MinIO does: the action does not cover attaching one.
Reply add_user(const Call& call, Transaction& transaction) {
  TRY_LET(const std::string secret, text_at(call.body, "secretKey"));
  TRY_LET(const std::string status, text_at(call.body, "status"));
  TRY_LET(bool enabled, is_enabled(status));
  const std::string name = call.parameter("accessKey");
  if (names_own_login(call, transaction)) {
    // Users may change their secret, but not undo a removal or a disabling that raced with the request.
    TRY_LET(const Entity user, entity_named(transaction, EntityKind::user, name));
    if (user.id != call.caller().session.id || transaction.key(name) == nullptr) {
      return fail(kNotAllowed, "The access key no longer exists.");
    }
    enabled = user.enabled;
  } else if (const Entity* const user = find_entity(transaction, EntityKind::user, name)) {
    TRY(check_part(call, "admin:CreateUser", "iam:UpdateAccessKey"));
    if (user->enabled != enabled) TRY(check_part(call, "admin:CreateUser", "iam:UpdateUser"));
  }
  TRY(put_user(transaction, name, secret, enabled));
  return json::value();
}

Reply remove_user(const Call& call, Transaction& transaction) {
  TRY_LET(const Entity user, entity_named(transaction, EntityKind::user, call.parameter("accessKey")));
  TRY(check_not_self(call, user));
  TRY(transaction.remove(user, true));
  return json::value();
}

Reply list_users(const Call& /*call*/, const View& view) {
  json::object users;
  for (const Entity* user : view.entities(EntityKind::user, the_account())) users[user->name] = user_json(view, *user);
  return json::value(std::move(users));
}

Reply user_info(const Call& call, const View& view) {
  TRY_LET(const Entity user, entity_named(view, EntityKind::user, call.parameter("accessKey")));
  return json::value(user_json(view, user));
}

Reply set_user_status(const Call& call, Transaction& transaction) {
  TRY_LET(Entity user, entity_named(transaction, EntityKind::user, call.parameter("accessKey")));
  TRY(check_not_self(call, user));
  if (call.parameter("status") == "disabled") TRY(check_part(call, "admin:EnableUser", "admin:DisableUser"));
  return set_status(transaction, std::move(user), call.parameter("status"));
}

Reply revoke_tokens(const Call& call, Transaction& transaction) {
  if (call.parameter("fullRevoke") != "true") return invalid("Only all sessions of a user can be ended: use --all.");
  // Any other name may be that of a provider's user, who has no record.
  const auto providers = transaction.providers(the_account());
  const std::string name = call.parameter("user");
  if (!call.is_ldap && !providers.empty() &&
      !identity::require_entity(transaction, EntityKind::user, the_account(), name)) {
    for (const identity::OidcProvider* provider : providers) TRY(transaction.end_sessions(*provider, name));
    return json::value();
  }
  TRY_LET(Entity user, call.require(transaction, EntityKind::user, name));
  ++user.generation;
  TRY(transaction.put(std::move(user)));
  return json::value();
}

Reply update_group_members(const Call& call, Transaction& transaction) {
  TRY_LET(const std::string name, text_at(call.body, "group"));
  TRY_LET(const std::vector<std::string> members, texts_at(call.body, "members"));
  TRY_LET(const bool removes, flag_at(call.body, "isRemove"));
  const auto check = [&call](std::string_view part) { return check_part(call, "admin:AddUserToGroup", part); };
  if (removes) TRY(check(members.empty() ? "iam:DeleteGroup" : "admin:RemoveUserFromGroup"));
  if (!removes && find_entity(transaction, EntityKind::group, name) == nullptr) TRY(check("iam:CreateGroup"));
  TRY_LET(const Entity group,
          removes ? entity_named(transaction, EntityKind::group, name) : ensure_group(transaction, name));
  if (removes && members.empty()) return remove_group(transaction, group);
  for (const std::string& member : members) {
    TRY_LET(Entity user, entity_named(transaction, EntityKind::user, member));
    if (identity::set_listed(user.groups, group.id, !removes)) TRY(transaction.put(std::move(user)));
  }
  return json::value();
}

Reply group_info(const Call& call, const View& view) {
  TRY_LET(const Entity group, entity_named(view, EntityKind::group, call.parameter("group")));
  json::array members;
  for (const Entity* user : members_of(view, group)) members.emplace_back(user->name);
  return json::value(json::object{{"name", group.name},
                                  {"status", status_of(group)},
                                  {"members", std::move(members)},
                                  {"policy", join_names(attached_names(view, group))},
                                  {"updatedAt", iso8601_seconds(group.created_ms)}});
}

Reply list_groups(const Call& /*call*/, const View& view) {
  json::array names;
  for (const Entity* group : view.entities(EntityKind::group, the_account())) names.emplace_back(group->name);
  return json::value(std::move(names));
}

Reply set_group_status(const Call& call, Transaction& transaction) {
  TRY_LET(Entity group, entity_named(transaction, EntityKind::group, call.parameter("group")));
  if (call.parameter("status") == "disabled") TRY(check_part(call, "admin:EnableGroup", "admin:DisableGroup"));
  return set_status(transaction, std::move(group), call.parameter("status"));
}

}  // namespace firn::minio_admin
