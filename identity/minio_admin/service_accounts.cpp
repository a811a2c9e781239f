#include <algorithm>
#include <boost/json/serialize.hpp>
#include <utility>

#include "firn/base/time_formats.h"
#include "firn/base/try.h"
#include "route_table.h"

namespace firn::minio_admin {

using identity::AccessKey;
using identity::Entity;
using identity::EntityKind;
using identity::Subject;
using identity::Transaction;
using identity::View;

namespace {

bool is_root(const Call& call) {
  return call.caller().subject == Subject::server_root || call.caller().subject == Subject::account_root;
}

/// MinIO calls its root by its access key, which only the root needs to know.
std::string root_name(const Call& call) {
  return call.caller().subject == Subject::server_root && !is_derived(call.caller()) ? call.http.identity.access_key
                                                                                     : "root";
}

/// The id of the user that a request names. Empty for the root.
Result<std::string> parent_id(const Call& call, const View& view, const std::string& name) {
  if (!call.names_caller(name)) {
    TRY_LET(const Entity user, call.require(view, EntityKind::user, name));
    return user.id;
  }
  if (is_root(call)) return std::string();
  if (call.caller().subject == Subject::user) return call.caller().session.id;
  return invalid("Only users have service accounts. Name one.");
}

std::string parent_name(const Call& call, const View& view, const std::string& id) {
  const Entity* user = view.entity_by_id(id);
  return user == nullptr ? root_name(call) : user->name;
}

Result<AccessKey> service_account(const Call& call, const View& view, const Failure& missing) {
  const std::string id = call.parameter("accessKey");
  const AccessKey* key = view.key(id.empty() ? call.http.identity.access_key : id);
  if (key != nullptr && key->is_service_account && key->account == the_account()) return *key;
  return fail(missing, "The service account " + id + " does not exist.");
}

json::object summary(const Call& call, const View& view, const AccessKey& key) {
  json::object row{{"accessKey", key.id},
                   {"parentUser", parent_name(call, view, key.user)},
                   {"accountStatus", key.active ? "on" : "off"},
                   {"impliedPolicy", key.policy.empty()},
                   {"name", key.name},
                   {"description", key.description}};
  if (key.expires_ms != 0) row["expiration"] = iso8601_seconds(key.expires_ms);
  return row;
}

json::array summaries(const Call& call, const View& view, const std::string& user_id) {
  json::array rows;
  for (const AccessKey* key : view.keys(the_account(), user_id)) {
    if (!key->is_service_account) continue;
    json::object row = summary(call, view, *key);
    row["expiration"] = iso8601_seconds(key->expires_ms);  // mc needs it in a list, and reads 1970 as no expiry.
    rows.push_back(std::move(row));
  }
  return rows;
}

void append_statements(std::string_view document, json::array& statements) {
  json::object policy = parse_object(document).value_or({});
  const json::value& found = policy["Statement"];
  if (found.is_object()) statements.push_back(found);
  if (found.is_array()) statements.insert(statements.end(), found.get_array().begin(), found.get_array().end());
}

void append_statements(const View& view, const Entity& entity, json::array& statements) {
  for (const std::string& arn : entity.attached) {
    if (const auto* policy = view.policy(arn)) append_statements(document_of(*policy), statements);
  }
  for (const auto& [name, document] : entity.inline_policies) append_statements(document, statements);
}

/// The statements of the parent and its groups, as one policy.
std::string implied_policy(const View& view, const AccessKey& key) {
  json::array statements;
  if (const Entity* user = view.entity_by_id(key.user)) {
    append_statements(view, *user, statements);
    for (const std::string& id : user->groups) {
      const Entity* group = view.entity_by_id(id);
      if (group != nullptr && group->enabled) append_statements(view, *group, statements);
    }
  } else {
    append_statements(R"({"Statement": [{"Effect": "Allow", "Action": ["admin:*"]},
                          {"Effect": "Allow", "Action": ["s3:*"], "Resource": ["arn:aws:s3:::*"]}]})",
                      statements);
  }
  return json::serialize(json::object{{"Version", "2012-10-17"}, {"Statement", std::move(statements)}});
}

json::object details(const Call& call, const View& view, const AccessKey& key) {
  json::object info = summary(call, view, key);
  info["policy"] =
      key.policy.empty() ? implied_policy(view, key) : json::serialize(policy_json(key.policy).value_or({}));
  return info;
}

/// The members of a request that set a service account's fields.
struct FieldNames {
  std::string_view secret, name, description, policy, expiration;
};

/// Keeps the fields that the request leaves out.
Result<> read_fields(const Call& call, const FieldNames& names, AccessKey& key) {
  for (const auto& [name, field] : {std::pair{names.secret, &key.secret}, std::pair{names.name, &key.name},
                                    std::pair{names.description, &key.description}}) {
    TRY_LET(std::string text, text_at(call.body, name));
    if (!text.empty()) *field = std::move(text);
  }
  TRY_LET(const auto policy, policy_at(call.body, names.policy));
  key.policy = policy.value_or(key.policy);
  TRY_LET(const auto expiry, expiry_at(call.body, names.expiration));
  if (expiry && *expiry != 0 && *expiry <= call.http.received_ms) return invalid("The expiry is in the past.");
  key.expires_ms = expiry.value_or(key.expires_ms);
  return Unit{};
}

}  // namespace

bool targets_own_user(const Call& call, const View& /*view*/) {
  return call.names_caller(text_at(call.body, "targetUser").value_or(""));
}

bool lists_own_keys(const Call& call, const View& /*view*/) {
  const auto own = [&call](const std::string& name) { return call.names_caller(name); };
  return call.parameter("all") != "true" && own(call.parameter(call.is_ldap ? "userDN" : "user")) &&
         std::ranges::all_of(call.parameters(call.is_ldap ? "userDNs" : "users"), own);
}

bool names_own_key(const Call& call, const View& view) {
  const auto key = service_account(call, view, kNoSuchServiceAccount);
  return key && key->user == call.caller().session.id;
}

Reply add_service_account(const Call& call, Transaction& transaction) {
  AccessKey key{.account = the_account(), .is_service_account = true};
  TRY_LET(const std::string target, text_at(call.body, "targetUser"));
  TRY_LET(key.user, parent_id(call, transaction, target));
  TRY(check_key_owner(call.caller(), key));
  TRY_LET(key.id, text_at(call.body, "accessKey"));
  if (transaction.key(key.id) != nullptr || find_entity(transaction, EntityKind::user, key.id) != nullptr) {
    return fail(kKeyTaken, "The access key " + key.id + " is already in use.");
  }
  TRY(read_fields(call, {"secretKey", "name", "description", "policy", "expiration"}, key));
  TRY_LET(key, transaction.put(std::move(key)));
  json::object credentials{
      {"accessKey", key.id}, {"secretKey", key.secret}, {"expiration", iso8601_seconds(key.expires_ms)}};
  json::object reply;
  reply["credentials"] = std::move(credentials);
  return json::value(std::move(reply));
}

Reply update_service_account(const Call& call, Transaction& transaction) {
  TRY_LET(AccessKey key, service_account(call, transaction, kNoSuchServiceAccount));
  TRY(check_key_owner(call.caller(), key));
  TRY(read_fields(call, {"newSecretKey", "newName", "newDescription", "newPolicy", "newExpiration"}, key));
  TRY_LET(const std::string status, text_at(call.body, "newStatus"));
  if (!status.empty()) {
    key.active = status == "on" || status == "enabled";
    if (!key.active && status != "off" && status != "disabled") return invalid("The status must be on or off.");
  }
  TRY(transaction.put(std::move(key)));
  return json::value();
}

Reply remove_service_account(const Call& call, Transaction& transaction) {
  TRY_LET(const AccessKey key, service_account(call, transaction, kNoSuchServiceAccount));
  TRY(check_key_owner(call.caller(), key));
  TRY(transaction.remove(key));
  return json::value();
}

Reply service_account_info(const Call& call, const View& view) {
  TRY_LET(const AccessKey key, service_account(call, view, kNoSuchServiceAccount));
  return json::value(details(call, view, key));
}

Reply access_key_info(const Call& call, const View& view) {
  TRY_LET(const AccessKey key, service_account(call, view, kNoSuchAccessKey));
  json::object info = details(call, view, key);
  info["userType"] = "Service Account";
  info["userProvider"] = "builtin";
  if (const Entity* const user = view.entity_by_id(key.user); user != nullptr && user->ldap) {
    info["userProvider"] = "ldap";
    info["ldapSpecificInfo"].emplace_object()["username"] = user->ldap->login;
  }
  return json::value(std::move(info));
}

Reply list_service_accounts(const Call& call, const View& view) {
  TRY_LET(const std::string user_id, parent_id(call, view, call.parameter("user")));
  json::object reply;
  reply["accounts"] = summaries(call, view, user_id);
  return json::value(std::move(reply));
}

Reply list_ldap_keys(const Call& call, const View& view) {
  TRY_LET(const std::string user_id, parent_id(call, view, call.parameter("userDN")));
  const bool is_wanted = call.parameter("listType") != "sts-only";
  json::array keys = is_wanted ? summaries(call, view, user_id) : json::array();
  return json::value(json::object{{"serviceAccounts", std::move(keys)}, {"stsKeys", nullptr}});
}

/// Temporary credentials are not stored, so none are listed.
Reply list_access_keys(const Call& call, const View& view) {
  std::vector<std::string> names = call.parameters(call.is_ldap ? "userDNs" : "users"), ids;
  if (call.parameter("all") == "true") {
    TRY(call.http.authorize("admin:ListUsers", {}));
    ids.emplace_back();
    for (const Entity* user : view.entities(EntityKind::user, the_account())) ids.push_back(user->id);
  } else if (names.empty()) {
    names.emplace_back();
  }
  for (const std::string& name : names) {
    if (auto id = parent_id(call, view, name)) ids.push_back(*std::move(id));
  }
  if (call.is_ldap) std::erase_if(ids, [](const std::string& id) { return !identity::is_ldap_id(id); });
  const std::string type = call.parameter("listType");
  json::object users;
  for (const std::string& id : ids) {
    json::array keys = type == "all" || type == "svcacc-only" ? summaries(call, view, id) : json::array();
    if (keys.empty() && (type == "svcacc-only" || type == "sts-only")) continue;
    users[parent_name(call, view, id)] = json::object{{"serviceAccounts", std::move(keys)}, {"stsKeys", nullptr}};
  }
  return json::value(std::move(users));
}

}  // namespace firn::minio_admin
