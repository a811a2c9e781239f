#include "route_table.h"

#include <iterator>
#include <string>
#include <utility>

#include "firn/base/try.h"
#include "firn/gateway/bucket_access.h"
#include "firn/minio_admin/iam_import.h"
#include "firn/objects/store.h"
#include "server/trace.h"

namespace firn::minio_admin {

using Read = Reply(const Call&, const identity::View&);
using Edit = Reply(const Call&, identity::Transaction&);
using Run = Task<json::value>(const Call&, const Backend&);
using Own = bool(const Call&, const identity::View&);

// users.cpp
Read list_users, user_info, list_groups, group_info;
Edit add_user, remove_user, set_user_status, revoke_tokens, update_group_members, set_group_status;
Own names_own_login;
// policies.cpp
Read list_policies, policy_info, policy_entities;
Edit add_policy, remove_policy, attach_policies, detach_policies, set_policies;
// service_accounts.cpp
Read list_service_accounts, list_access_keys, list_ldap_keys, service_account_info, access_key_info;
Edit add_service_account, update_service_account, remove_service_account;
Own targets_own_user, lists_own_keys, names_own_key;
// ldap_names.cpp
Task<> look_up_holder(Call&, ldap::Server&, const identity::View&);
Task<> look_up_parent(Call&, ldap::Server&, const identity::View&);
// server/
Run server_info, data_usage;
Run add_tier, list_tiers, check_tier, edit_tier, remove_tier, tier_stats;
Run set_remote_target, list_remote_targets, remove_remote_target, list_failed_versions;
Run add_sites, sites_info, sites_status;

namespace {

Task<json::value> get_quota(const Call& call, const Backend& backend) {
  const std::string name = call.parameter("bucket");
  CO_TRY_LET(const auto bucket, co_await backend.store.metadata().find_bucket(name));
  CO_TRY_LET(const std::uint64_t bytes, co_await gateway::read_quota(backend.store, bucket.id));
  json::object quota{{"quota", bytes}, {"size", bytes}, {"rate", 0}, {"requests", 0}};
  if (bytes != 0) quota["quotatype"] = "hard";
  co_return json::value(std::move(quota));
}

Result<std::uint64_t> quota_of(const json::object& body) {
  TRY_LET(const std::uint64_t rate, number_at(body, "rate"));
  TRY_LET(const std::uint64_t requests, number_at(body, "requests"));
  TRY_LET(const std::string type, text_at(body, "quotatype"));
  if (rate != 0 || requests != 0 || (!type.empty() && type != "hard")) return invalid("Only hard size quotas exist.");
  TRY_LET(const std::uint64_t size, number_at(body, "size"));
  return size != 0 ? size : number_at(body, "quota");
}

Task<json::value> set_quota(const Call& call, const Backend& backend) {
  const std::string name = call.parameter("bucket");
  CO_TRY_LET(const std::uint64_t bytes, quota_of(call.body));
  CO_TRY_LET(const auto bucket, co_await backend.store.metadata().find_bucket(name));
  CO_TRY(co_await gateway::write_quota(backend.store, bucket.id, bytes));
  co_return json::value();
}

json::value import_result(const ImportReport& report) {
  json::object skipped;
  for (const ImportReport::Skipped& each : report.skipped) {
    using enum ImportReport::Kind;
    const std::string text = each.name + " (" + each.reason + ")";
    const auto add = [&skipped](std::string_view list, json::value item) {
      skipped.emplace(list, json::array()).first->value().as_array().push_back(std::move(item));
    };
    json::object mapping;
    mapping[text] = json::array();
    if (each.kind == policy || each.kind == file) add("policies", json::string(text));
    if (each.kind == member) add("users", json::string(text));
    if (each.kind == service_account) add("serviceAccounts", json::string(text));
    if (each.kind == user_mapping) add("userPolicies", mapping);
    if (each.kind == group_mapping) add("groupPolicies", mapping);
    if (each.kind == sts_mapping) add("stsPolicies", mapping);
  }
  json::object added{{"policies", to_array(report.policies)},
                     {"users", to_array(report.users)},
                     {"groups", to_array(report.groups)},
                     {"serviceAccounts", to_array(report.service_accounts)}};
  return json::object{{"added", std::move(added)}, {"skipped", std::move(skipped)}};
}

Task<json::value> import_archive(const Call& call, const Backend& backend) {
  const ImportRequest request{.caller = call.http.identity, .zip = call.http.body, .ldap = backend.ldap};
  CO_TRY_LET(const ImportReport report, co_await import_iam(backend.directory, backend.runtime, request));
  co_return import_result(report);
}

// minio-py fails with an unrelated exception if one of these two gets an error.
Reply stored_settings(const Call& /*call*/, const identity::View& /*view*/) {
  return json::value("# Firn stores no settings. They are flags and variables: see 'firnd --help'.\n");
}
Reply settings_history(const Call& /*call*/, const identity::View& /*view*/) { return json::value(json::array()); }

constexpr auto kJson = Route::Body::json, kSealed = Route::Body::sealed_json, kRaw = Route::Body::raw;

// clang-format off
constexpr Route kRoutes[]{
    {.operation = "MinioAddUser", .method = "PUT", .path = "add-user", .action = "admin:CreateUser",
     .edit = add_user, .body = kSealed, .is_own = names_own_login},
    {.operation = "MinioRemoveUser", .method = "DELETE", .path = "remove-user", .action = "admin:DeleteUser",
     .edit = remove_user},
    {.operation = "MinioListUsers", .method = "GET", .path = "list-users", .action = "admin:ListUsers",
     .read = list_users, .seals_response = true},
    {.operation = "MinioGetUser", .method = "GET", .path = "user-info", .action = "admin:GetUser",
     .read = user_info, .is_own = names_own_login},
    {.operation = "MinioSetUserStatus", .method = "PUT", .path = "set-user-status", .action = "admin:EnableUser",
     .edit = set_user_status},
    {.operation = "MinioRevokeTokens", .method = "POST", .path = "revoke-tokens/builtin",
     .action = "admin:RemoveServiceAccount", .edit = revoke_tokens, .status = 204},

    {.operation = "MinioUpdateGroup", .method = "PUT", .path = "update-group-members",
     .action = "admin:AddUserToGroup", .edit = update_group_members, .body = kJson},
    {.operation = "MinioGetGroup", .method = "GET", .path = "group", .action = "admin:GetGroup", .read = group_info},
    {.operation = "MinioListGroups", .method = "GET", .path = "groups", .action = "admin:ListGroups",
     .read = list_groups},
    {.operation = "MinioSetGroupStatus", .method = "PUT", .path = "set-group-status", .action = "admin:EnableGroup",
     .edit = set_group_status},

    {.operation = "MinioAddPolicy", .method = "PUT", .path = "add-canned-policy", .action = "admin:CreatePolicy",
     .edit = add_policy, .body = kRaw},
    {.operation = "MinioRemovePolicy", .method = "DELETE", .path = "remove-canned-policy",
     .action = "admin:DeletePolicy", .edit = remove_policy},
    {.operation = "MinioGetPolicy", .method = "GET", .path = "info-canned-policy", .action = "admin:GetPolicy",
     .read = policy_info},
    {.operation = "MinioListPolicies", .method = "GET", .path = "list-canned-policies",
     .action = "admin:ListUserPolicies", .read = list_policies},
    {.operation = "MinioAttachPolicy", .method = "POST", .path = "idp/builtin/policy/attach",
     .action = "admin:UpdatePolicyAssociation", .edit = attach_policies, .body = kSealed, .seals_response = true,
     .other_action = "admin:AttachUserOrGroupPolicy"},
    {.operation = "MinioDetachPolicy", .method = "POST", .path = "idp/builtin/policy/detach",
     .action = "admin:UpdatePolicyAssociation", .edit = detach_policies, .body = kSealed, .seals_response = true,
     .other_action = "admin:AttachUserOrGroupPolicy"},
    {.operation = "MinioSetPolicies", .method = "PUT", .path = "set-user-or-group-policy",
     .action = "admin:AttachUserOrGroupPolicy", .edit = set_policies},
    {.operation = "MinioListPolicyEntities", .method = "GET", .path = "idp/builtin/policy-entities",
     .action = "admin:ListUserPolicies", .read = policy_entities, .seals_response = true,
     .other_action = "admin:ListUsers"},

    {.operation = "MinioAddServiceAccount", .method = "PUT", .path = "add-service-account",
     .action = "admin:CreateServiceAccount", .edit = add_service_account, .body = kSealed, .seals_response = true,
     .is_own = targets_own_user},
    {.operation = "MinioUpdateServiceAccount", .method = "POST", .path = "update-service-account",
     .action = "admin:UpdateServiceAccount", .edit = update_service_account, .body = kSealed, .status = 204},
    {.operation = "MinioRemoveServiceAccount", .method = "DELETE", .path = "delete-service-account",
     .action = "admin:RemoveServiceAccount", .edit = remove_service_account, .status = 204, .is_own = names_own_key},
    {.operation = "MinioGetServiceAccount", .method = "GET", .path = "info-service-account",
     .action = "admin:ListServiceAccounts", .read = service_account_info, .seals_response = true,
     .is_own = names_own_key},
    {.operation = "MinioGetAccessKey", .method = "GET", .path = "info-access-key",
     .action = "admin:ListServiceAccounts", .read = access_key_info, .seals_response = true, .is_own = names_own_key},
    {.operation = "MinioListServiceAccounts", .method = "GET", .path = "list-service-accounts",
     .action = "admin:ListServiceAccounts", .read = list_service_accounts, .seals_response = true,
     .is_own = lists_own_keys},
    {.operation = "MinioListAccessKeys", .method = "GET", .path = "list-access-keys-bulk",
     .action = "admin:ListServiceAccounts", .read = list_access_keys, .seals_response = true, .is_own = lists_own_keys},

    {.operation = "MinioAttachLdapPolicy", .method = "POST", .path = "idp/ldap/policy/attach",
     .action = "admin:UpdatePolicyAssociation", .edit = attach_policies, .body = kSealed, .seals_response = true,
     .look_up = look_up_holder},
    {.operation = "MinioDetachLdapPolicy", .method = "POST", .path = "idp/ldap/policy/detach",
     .action = "admin:UpdatePolicyAssociation", .edit = detach_policies, .body = kSealed, .seals_response = true},
    {.operation = "MinioListLdapPolicyEntities", .method = "GET", .path = "idp/ldap/policy-entities",
     .action = "admin:ListUserPolicies", .read = policy_entities, .seals_response = true,
     .other_action = "admin:ListUsers"},
    {.operation = "MinioAddLdapServiceAccount", .method = "PUT", .path = "idp/ldap/add-service-account",
     .action = "admin:CreateServiceAccount", .edit = add_service_account, .body = kSealed, .seals_response = true,
     .is_own = targets_own_user, .look_up = look_up_parent},
    {.operation = "MinioListLdapUserKeys", .method = "GET", .path = "idp/ldap/list-access-keys",
     .action = "admin:ListServiceAccounts", .read = list_ldap_keys, .seals_response = true, .is_own = lists_own_keys},
    {.operation = "MinioListLdapAccessKeys", .method = "GET", .path = "idp/ldap/list-access-keys-bulk",
     .action = "admin:ListServiceAccounts", .read = list_access_keys, .seals_response = true, .is_own = lists_own_keys},
    {.operation = "MinioRevokeLdapTokens", .method = "POST", .path = "revoke-tokens/ldap",
     .action = "admin:RemoveServiceAccount", .edit = revoke_tokens, .status = 204},

    {.operation = "MinioGetQuota", .method = "GET", .path = "get-bucket-quota", .action = "admin:GetBucketQuota",
     .run = get_quota},
    {.operation = "MinioSetQuota", .method = "PUT", .path = "set-bucket-quota", .action = "admin:SetBucketQuota",
     .run = set_quota, .body = kJson},
    {.operation = "MinioImportIam", .method = "PUT", .path = "import-iam", .action = "admin:ImportIAM",
     .run = import_archive, .body = kRaw},
    {.operation = "MinioImportIam", .method = "PUT", .path = "import-iam-v2", .action = "admin:ImportIAM",
     .run = import_archive, .body = kRaw},

    {.operation = "MinioServerInfo", .method = "GET", .path = "info", .action = "admin:ServerInfo", .run = server_info},
    {.operation = "MinioTrace", .method = "GET", .path = "trace", .action = "admin:ServerTrace", .stream = stream_trace},
    {.operation = "MinioGetConfig", .method = "GET", .path = "get-config-kv", .action = "admin:ConfigUpdate",
     .read = stored_settings, .seals_response = true, .format = Route::Format::text},
    {.operation = "MinioGetConfigHistory", .method = "GET", .path = "list-config-history-kv",
     .action = "admin:ConfigUpdate", .read = settings_history, .seals_response = true},
    {.operation = "MinioDataUsage", .method = "GET", .path = "datausageinfo", .action = "admin:DataUsageInfo",
     .run = data_usage},

    {.operation = "MinioAddTier", .method = "PUT", .path = "tier", .action = "admin:SetTier", .run = add_tier,
     .body = kSealed, .status = 204},
    {.operation = "MinioListTiers", .method = "GET", .path = "tier", .action = "admin:ListTier", .run = list_tiers},
    {.operation = "MinioCheckTier", .method = "GET", .path = "tier/*", .action = "admin:ListTier", .run = check_tier,
     .status = 204},
    {.operation = "MinioEditTier", .method = "POST", .path = "tier/*", .action = "admin:SetTier", .run = edit_tier,
     .body = kSealed, .status = 204},
    {.operation = "MinioRemoveTier", .method = "DELETE", .path = "tier/*", .action = "admin:SetTier",
     .run = remove_tier, .status = 204},
    {.operation = "MinioTierStats", .method = "GET", .path = "tier-stats", .action = "admin:ListTier",
     .run = tier_stats},

    {.operation = "MinioSetRemoteTarget", .method = "PUT", .path = "set-remote-target",
     .action = "admin:SetBucketTarget", .run = set_remote_target, .body = kSealed},
    {.operation = "MinioListRemoteTargets", .method = "GET", .path = "list-remote-targets",
     .action = "admin:GetBucketTarget", .run = list_remote_targets},
    {.operation = "MinioRemoveRemoteTarget", .method = "DELETE", .path = "remove-remote-target",
     .action = "admin:SetBucketTarget", .run = remove_remote_target, .status = 204},
    {.operation = "MinioReplicationBacklog", .method = "GET", .path = "replication/mrf",
     .action = "admin:ReplicationDiff", .run = list_failed_versions, .format = Route::Format::lines},

    {.operation = "MinioAddSites", .method = "PUT", .path = "site-replication/add",
     .action = "admin:SiteReplicationAdd", .run = add_sites, .body = Route::Body::sealed_list},
    {.operation = "MinioSitesInfo", .method = "GET", .path = "site-replication/info",
     .action = "admin:SiteReplicationInfo", .run = sites_info},
    {.operation = "MinioSitesStatus", .method = "GET", .path = "site-replication/status",
     .action = "admin:SiteReplicationInfo", .run = sites_status},
};
// clang-format on

bool matches(std::string_view pattern, std::string_view path) {
  if (!pattern.ends_with('*')) return pattern == path;
  pattern.remove_suffix(1);
  return path.starts_with(pattern) && path.size() > pattern.size() && path.rfind('/') < pattern.size();
}

}  // namespace

const Route& route_at(std::size_t index) { return kRoutes[index]; }

Result<std::size_t> find_route(std::string_view method, std::string_view path) {
  for (std::size_t index = 0; index < std::size(kRoutes); ++index) {
    if (kRoutes[index].method == method && matches(kRoutes[index].path, path)) return index;
  }
  return unserved(path);
}

}  // namespace firn::minio_admin
