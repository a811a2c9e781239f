#include <algorithm>
#include <array>

#include "actions.h"
#include "handlers.h"

namespace firn::iam_api {
namespace {

using enum Target;
constexpr bool kCreates = true;

constexpr auto kActions = std::to_array<Action>({
    // Users.
    {"CreateUser", user, "UserName ?Path ?PermissionsBoundary ?Tags", create_entity, kCreates},
    {"GetUser", user, "?UserName", get_user},
    {"UpdateUser", user, "UserName ?NewUserName ?NewPath", update_entity},
    {"DeleteUser", user, "UserName", delete_entity},
    {"ListUsers", account, "?PathPrefix ?Marker ?MaxItems", list_users},
    {"GetAccountSummary", account, "", get_account_summary},

    // Access keys.
    {"CreateAccessKey", user, "?UserName", create_access_key},
    {"UpdateAccessKey", user, "?UserName AccessKeyId Status", update_access_key},
    {"DeleteAccessKey", user, "?UserName AccessKeyId", delete_access_key},
    {"ListAccessKeys", user, "?UserName ?Marker ?MaxItems", list_access_keys},

    // Credentials that no user has. Terraform and Ansible ask for them before they delete a user.
    {"GetLoginProfile", user, "?UserName", no_login_profile},
    {"DeleteLoginProfile", user, "?UserName", no_login_profile},
    {"ListMFADevices", user, "?UserName ?Marker ?MaxItems", list_no_credentials},
    {"ListServiceSpecificCredentials", user, "?UserName ?ServiceName ?Marker ?MaxItems", list_no_credentials},
    {"ListSigningCertificates", user, "?UserName ?Marker ?MaxItems", list_no_credentials},
    {"ListSSHPublicKeys", user, "?UserName ?Marker ?MaxItems", list_no_credentials},
    {"ListVirtualMFADevices", account, "?AssignmentStatus ?Marker ?MaxItems", list_no_credentials},

    // Groups.
    {"CreateGroup", group, "GroupName ?Path", create_entity, kCreates},
    {"GetGroup", group, "GroupName ?Marker ?MaxItems", get_group},
    {"UpdateGroup", group, "GroupName ?NewGroupName ?NewPath", update_entity},
    {"DeleteGroup", group, "GroupName", delete_entity},
    {"ListGroups", account, "?PathPrefix ?Marker ?MaxItems", list_groups},
    {"AddUserToGroup", group, "GroupName UserName", add_user_to_group},
    {"RemoveUserFromGroup", group, "GroupName UserName", remove_user_from_group},
    {"ListGroupsForUser", user, "UserName ?Marker ?MaxItems", list_groups_for_user},

    // Roles.
    {"CreateRole", role,
     "RoleName AssumeRolePolicyDocument ?Path ?Description ?MaxSessionDuration ?PermissionsBoundary ?Tags",
     create_entity, kCreates},
    {"GetRole", role, "RoleName", get_role},
    {"UpdateRole", role, "RoleName ?Description ?MaxSessionDuration", update_entity},
    {"UpdateRoleDescription", role, "RoleName Description", update_role_description},
    {"UpdateAssumeRolePolicy", role, "RoleName PolicyDocument", update_entity},
    {"DeleteRole", role, "RoleName", delete_entity},
    {"ListRoles", account, "?PathPrefix ?Marker ?MaxItems", list_roles},
    {"ListInstanceProfilesForRole", role, "RoleName", list_instance_profiles},

    // Inline policies.
    {"PutUserPolicy", user, "UserName PolicyName PolicyDocument", put_inline_policy},
    {"GetUserPolicy", user, "UserName PolicyName", get_inline_policy},
    {"DeleteUserPolicy", user, "UserName PolicyName", delete_inline_policy},
    {"ListUserPolicies", user, "UserName ?Marker ?MaxItems", list_inline_policies},
    {"PutGroupPolicy", group, "GroupName PolicyName PolicyDocument", put_inline_policy},
    {"GetGroupPolicy", group, "GroupName PolicyName", get_inline_policy},
    {"DeleteGroupPolicy", group, "GroupName PolicyName", delete_inline_policy},
    {"ListGroupPolicies", group, "GroupName ?Marker ?MaxItems", list_inline_policies},
    {"PutRolePolicy", role, "RoleName PolicyName PolicyDocument", put_inline_policy},
    {"GetRolePolicy", role, "RoleName PolicyName", get_inline_policy},
    {"DeleteRolePolicy", role, "RoleName PolicyName", delete_inline_policy},
    {"ListRolePolicies", role, "RoleName ?Marker ?MaxItems", list_inline_policies},

    // Managed policies.
    {"CreatePolicy", managed_policy, "PolicyName PolicyDocument ?Path ?Description ?Tags", create_policy, kCreates},
    {"GetPolicy", managed_policy, "PolicyArn", get_policy},
    {"DeletePolicy", managed_policy, "PolicyArn", delete_policy},
    {"ListPolicies", account, "?Scope ?OnlyAttached ?PathPrefix ?PolicyUsageFilter ?Marker ?MaxItems", list_policies},
    {"CreatePolicyVersion", managed_policy, "PolicyArn PolicyDocument ?SetAsDefault", create_policy_version},
    {"GetPolicyVersion", managed_policy, "PolicyArn VersionId", get_policy_version},
    {"SetDefaultPolicyVersion", managed_policy, "PolicyArn VersionId", set_default_policy_version},
    {"DeletePolicyVersion", managed_policy, "PolicyArn VersionId", delete_policy_version},
    {"ListPolicyVersions", managed_policy, "PolicyArn ?Marker ?MaxItems", list_policy_versions},

    // Attachments and permissions boundaries.
    {"AttachUserPolicy", user, "UserName PolicyArn", attach_policy},
    {"DetachUserPolicy", user, "UserName PolicyArn", detach_policy},
    {"ListAttachedUserPolicies", user, "UserName ?PathPrefix ?Marker ?MaxItems", list_attached_policies},
    {"AttachGroupPolicy", group, "GroupName PolicyArn", attach_policy},
    {"DetachGroupPolicy", group, "GroupName PolicyArn", detach_policy},
    {"ListAttachedGroupPolicies", group, "GroupName ?PathPrefix ?Marker ?MaxItems", list_attached_policies},
    {"AttachRolePolicy", role, "RoleName PolicyArn", attach_policy},
    {"DetachRolePolicy", role, "RoleName PolicyArn", detach_policy},
    {"ListAttachedRolePolicies", role, "RoleName ?PathPrefix ?Marker ?MaxItems", list_attached_policies},
    {"ListEntitiesForPolicy", managed_policy,
     "PolicyArn ?EntityFilter ?PathPrefix ?PolicyUsageFilter ?Marker ?MaxItems", list_entities_for_policy},
    {"PutUserPermissionsBoundary", user, "UserName PermissionsBoundary", update_entity},
    {"DeleteUserPermissionsBoundary", user, "UserName", delete_boundary},
    {"PutRolePermissionsBoundary", role, "RoleName PermissionsBoundary", update_entity},
    {"DeleteRolePermissionsBoundary", role, "RoleName", delete_boundary},

    // OpenID Connect providers.
    {"CreateOpenIDConnectProvider", provider, "Url ?ClientIDList ?ThumbprintList ?Tags", create_provider, kCreates},
    {"GetOpenIDConnectProvider", provider, "OpenIDConnectProviderArn", get_provider},
    {"DeleteOpenIDConnectProvider", provider, "OpenIDConnectProviderArn", delete_provider},
    {"ListOpenIDConnectProviders", account, "", list_providers},
    {"AddClientIDToOpenIDConnectProvider", provider, "OpenIDConnectProviderArn ClientID", add_client_id},
    {"RemoveClientIDFromOpenIDConnectProvider", provider, "OpenIDConnectProviderArn ClientID", remove_client_id},
    {"UpdateOpenIDConnectProviderThumbprint", provider, "OpenIDConnectProviderArn ThumbprintList", update_thumbprints},

    // Tags.
    {"TagUser", user, "UserName Tags", add_tags},
    {"UntagUser", user, "UserName TagKeys", remove_tags},
    {"ListUserTags", user, "UserName ?Marker ?MaxItems", list_tags},
    {"TagRole", role, "RoleName Tags", add_tags},
    {"UntagRole", role, "RoleName TagKeys", remove_tags},
    {"ListRoleTags", role, "RoleName ?Marker ?MaxItems", list_tags},
    {"TagPolicy", managed_policy, "PolicyArn Tags", add_tags},
    {"UntagPolicy", managed_policy, "PolicyArn TagKeys", remove_tags},
    {"ListPolicyTags", managed_policy, "PolicyArn ?Marker ?MaxItems", list_tags},
    {"TagOpenIDConnectProvider", provider, "OpenIDConnectProviderArn Tags", add_tags},
    {"UntagOpenIDConnectProvider", provider, "OpenIDConnectProviderArn TagKeys", remove_tags},
    {"ListOpenIDConnectProviderTags", provider, "OpenIDConnectProviderArn ?Marker ?MaxItems", list_tags},

    // STS.
    {"AssumeRole", role,
     "?RoleArn ?RoleSessionName ?DurationSeconds ?Policy ?PolicyArns ?Tags ?TransitiveTagKeys ?ExternalId "
     "?SourceIdentity ?SerialNumber",
     assume_role},
    {"AssumeRoleWithWebIdentity", role,
     "WebIdentityToken ?RoleArn ?RoleSessionName ?DurationSeconds ?Policy ?PolicyArns", assume_role_with_web_identity},
    {"AssumeRoleWithClientGrants", role, "Token ?RoleArn ?RoleSessionName ?DurationSeconds ?Policy",
     assume_role_with_client_grants},
    {"AssumeRoleWithLDAPIdentity", account, "LDAPUsername LDAPPassword ?DurationSeconds ?Policy ?PolicyArns",
     assume_role_with_ldap_identity},
    {"GetSessionToken", account, "?DurationSeconds ?SerialNumber", get_session_token},
    {"GetCallerIdentity", account, "", get_caller_identity},
});

}  // namespace

const Action* find_action(std::string_view name) {
  const auto* const action = std::ranges::find(kActions, name, &Action::name);
  return action == kActions.end() ? nullptr : action;
}

}  // namespace firn::iam_api
