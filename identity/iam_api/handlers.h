#pragma once

#include "call.h"

/// The handlers of the action table. Those of IAM run after the checks of checks.h have passed.
namespace firn::iam_api {

// entities.cpp. The action's target says whether the entity is a user, a group or a role.
Result<> create_entity(Call& call, Transaction& changes);
Result<> update_entity(Call& call, Transaction& changes);
Result<> update_role_description(Call& call, Transaction& changes);
Result<> delete_entity(Call& call, Transaction& changes);
Result<> delete_boundary(Call& call, Transaction& changes);
Result<> add_user_to_group(Call& call, Transaction& changes);
Result<> remove_user_from_group(Call& call, Transaction& changes);
Result<> get_user(Call& call);
Result<> get_group(Call& call);
Result<> get_role(Call& call);
Result<> list_users(Call& call);
Result<> list_groups(Call& call);
Result<> list_roles(Call& call);
Result<> list_groups_for_user(Call& call);
Result<> list_instance_profiles(Call& call);
Result<> get_account_summary(Call& call);
// These also serve policies and providers.
Result<> add_tags(Call& call, Transaction& changes);
Result<> remove_tags(Call& call, Transaction& changes);
Result<> list_tags(Call& call);

// policies.cpp
Result<> put_inline_policy(Call& call, Transaction& changes);
Result<> delete_inline_policy(Call& call, Transaction& changes);
Result<> get_inline_policy(Call& call);
Result<> list_inline_policies(Call& call);
Result<> attach_policy(Call& call, Transaction& changes);
Result<> detach_policy(Call& call, Transaction& changes);
Result<> list_attached_policies(Call& call);
Result<> create_policy(Call& call, Transaction& changes);
Result<> delete_policy(Call& call, Transaction& changes);
Result<> get_policy(Call& call);
Result<> list_policies(Call& call);
Result<> list_entities_for_policy(Call& call);
Result<> create_policy_version(Call& call, Transaction& changes);
Result<> delete_policy_version(Call& call, Transaction& changes);
Result<> set_default_policy_version(Call& call, Transaction& changes);
Result<> get_policy_version(Call& call);
Result<> list_policy_versions(Call& call);

// credentials.cpp
Result<> create_access_key(Call& call, Transaction& changes);
Result<> update_access_key(Call& call, Transaction& changes);
Result<> delete_access_key(Call& call, Transaction& changes);
Result<> list_access_keys(Call& call);
Result<> list_no_credentials(Call& call);
Result<> no_login_profile(Call& call);
Result<> create_provider(Call& call, Transaction& changes);
Result<> delete_provider(Call& call, Transaction& changes);
Result<> add_client_id(Call& call, Transaction& changes);
Result<> remove_client_id(Call& call, Transaction& changes);
Result<> update_thumbprints(Call& call, Transaction& changes);
Result<> get_provider(Call& call);
Result<> list_providers(Call& call);

// sts.cpp
Task<> assume_role(StsCall& call);
Task<> assume_role_with_web_identity(StsCall& call);
Task<> assume_role_with_client_grants(StsCall& call);
Task<> assume_role_with_ldap_identity(StsCall& call);
Task<> get_session_token(StsCall& call);
Task<> get_caller_identity(StsCall& call);

}  // namespace firn::iam_api
