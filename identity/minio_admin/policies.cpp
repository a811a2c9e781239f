#include <algorithm>
#include <map>
#include <utility>

#include "firn/base/log.h"
#include "firn/base/time_formats.h"
#include "firn/base/try.h"
#include "route_table.h"

namespace firn::minio_admin {

using identity::Entity;
using identity::EntityKind;
using identity::ManagedPolicy;
using identity::Transaction;
using identity::View;

namespace {

Reply change_attachments(const Call& call, Transaction& transaction, bool attach) {
  TRY_LET(const std::string user, text_at(call.body, "user"));
  TRY_LET(const std::string group, text_at(call.body, "group"));
  TRY_LET(const std::vector<std::string> names, texts_at(call.body, "policies"));
  if (user.empty() == group.empty() || names.empty()) return invalid("Name policies, and either a user or a group.");
  TRY_LET(Entity entity, call.require(transaction, user.empty() ? EntityKind::group : EntityKind::user, user + group));
  json::array changed;
  for (const std::string& name : names) {
    TRY_LET(const ManagedPolicy policy, policy_named(transaction, name));
    if (identity::set_listed(entity.attached, arn_of(policy), attach)) changed.emplace_back(name);
  }
  if (changed.empty()) return fail(kAlreadyApplied, "The specified policy change is already in effect.");
  TRY(transaction.put(std::move(entity)));
  return json::value(json::object{{attach ? "policiesAttached" : "policiesDetached", std::move(changed)},
                                  {"updatedAt", iso8601_seconds(call.http.received_ms)}});
}

json::object group_mapping(const View& view, const Entity& group) {
  return {{"group", group.name}, {"policies", to_array(attached_names(view, group))}};
}

json::object user_mapping(const View& view, const Entity& user) {
  json::array groups;
  for (const std::string& id : user.groups) {
    const Entity* group = view.entity_by_id(id);
    if (group != nullptr && !group->attached.empty()) groups.push_back(group_mapping(view, *group));
  }
  return {{"user", user.name}, {"policies", to_array(attached_names(view, user))}, {"memberOfMappings", groups}};
}

/// For the named policies, or for all if `names` is empty.
json::array policy_mappings(const Call& call, const View& view, const std::vector<std::string>& names) {
  struct Holders {
    json::array users, groups;
  };
  std::map<std::string, Holders> policies;
  for (const EntityKind kind : {EntityKind::user, EntityKind::group}) {
    for (const Entity* entity : view.entities(kind, the_account())) {
      if (call.is_ldap && !is_ldap(*entity)) continue;
      for (const std::string& name : attached_names(view, *entity)) {
        if (!names.empty() && std::ranges::count(names, name) == 0) continue;
        (kind == EntityKind::user ? policies[name].users : policies[name].groups).emplace_back(entity->name);
      }
    }
  }
  json::array rows;
  for (const auto& [name, holders] : policies) {
    rows.push_back(json::object{{"policy", name}, {"users", holders.users}, {"groups", holders.groups}});
  }
  return rows;
}

}  // namespace

Reply add_policy(const Call& call, Transaction& transaction) {
  const std::string name = call.parameter("name");
  if (const ManagedPolicy* other = transaction.policy_by_name(the_account(), name); other && other->name != name) {
    return invalid("The name differs only in case from that of the policy " + other->name + ".");
  }
  TRY_LET(const policy::MinioDocument marked, policy::from_minio(call.http.body, policy::Kind::identity));
  TRY(put_policy(transaction, the_account(), name, marked.document));
  // mc shows no warning.
  for (const auto& warnings : {marked.warnings, policy::review(marked.document, policy::Kind::identity).warnings}) {
    for (const std::string& warning : warnings) log::warn("the policy {} may not work as intended. {}", name, warning);
  }
  return json::value();
}

Reply remove_policy(const Call& call, Transaction& transaction) {
  TRY_LET(const ManagedPolicy policy, policy_named(transaction, call.parameter("name")));
  if (is_built_in(policy)) return invalid("The policy " + policy.name + " is built in.");
  if (!holders_of(transaction, the_account(), policy).empty()) {
    return fail(kPolicyInUse, "The policy " + policy.name + " is in use. Detach it first.");
  }
  TRY(transaction.remove(policy));
  return json::value();
}

Reply policy_info(const Call& call, const View& view) {
  TRY_LET(const ManagedPolicy policy, policy_named(view, call.parameter("name")));
  TRY_LET(json::object document, policy_json(document_of(policy)));
  if (call.parameter("v") != "2") return json::value(std::move(document));
  return json::value(json::object{{"PolicyName", policy.name}, {"Policy", std::move(document)}});
}

Reply list_policies(const Call& /*call*/, const View& view) {
  json::object policies;
  for (const ManagedPolicy* policy : view.policies(the_account())) {
    if (find_policy(view, policy->name) != policy) continue;  // A built-in one that the account has replaced.
    TRY_LET(policies[policy->name], policy_json(document_of(*policy)));
  }
  return json::value(std::move(policies));
}

Reply attach_policies(const Call& call, Transaction& transaction) {
  return change_attachments(call, transaction, true);
}

Reply detach_policies(const Call& call, Transaction& transaction) {
  return change_attachments(call, transaction, false);
}

Reply set_policies(const Call& call, Transaction& transaction) {
  const EntityKind kind = call.parameter("isGroup") == "true" ? EntityKind::group : EntityKind::user;
  TRY_LET(Entity entity, entity_named(transaction, kind, call.parameter("userOrGroup")));
  entity.attached.clear();
  for (const std::string& name : split_names(call.parameter("policyName"))) {
    TRY_LET(const ManagedPolicy policy, policy_named(transaction, name));
    identity::set_listed(entity.attached, arn_of(policy), true);
  }
  TRY(transaction.put(std::move(entity)));
  return json::value();
}

Reply policy_entities(const Call& call, const View& view) {
  const auto users = call.parameters("user"), groups = call.parameters("group"), policies = call.parameters("policy");
  json::array user_rows, group_rows, policy_rows;
  for (const std::string& name : users) {
    if (const Entity* user = call.find(view, EntityKind::user, name)) user_rows.push_back(user_mapping(view, *user));
  }
  for (const std::string& name : groups) {
    const Entity* group = call.find(view, EntityKind::group, name);
    if (group != nullptr) group_rows.push_back(group_mapping(view, *group));
  }
  if (!policies.empty() || (users.empty() && groups.empty())) policy_rows = policy_mappings(call, view, policies);
  return json::value(json::object{{"timestamp", iso8601_seconds(call.http.received_ms)},
                                  {"userMappings", std::move(user_rows)},
                                  {"groupMappings", std::move(group_rows)},
                                  {"policyMappings", std::move(policy_rows)}});
}

}  // namespace firn::minio_admin
