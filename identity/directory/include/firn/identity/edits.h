#pragma once

#include <functional>
#include <string>
#include <string_view>
#include <vector>

#include "firn/identity/directory.h"

/// Lookups and changes that the administration APIs share.
namespace firn::identity {

using Edit = std::function<Result<>(Transaction&)>;

/// A service account or temporary credentials, except for an LDAP user's sign-in, which has the place of a key.
bool is_derived(const Principal& principal);

/// A caller that edits identities can grant any right. A derived credential may therefore do so only if no policy
/// limits it and its principal is an administrator, who has all of S3 and all of "admin:" or "firn:".
/// Errc::access_denied.
Result<> check_may_edit(const Principal& caller);

/// `Directory::change` for a caller whose action is authorised. Errc::access_denied if `check_may_edit` fails, or if a
/// derived credential would change its own key or the policies of its own principal.
Task<> change_as(Directory& directory, PrincipalPtr caller, Edit edit);
/// The same, but discards the changes.
Task<> rehearse_as(Directory& directory, PrincipalPtr caller, Edit edit);

/// The root of the default account administers the server, so only that root manages its keys. Errc::access_denied.
Result<> check_key_owner(const Principal& caller, const AccessKey& key);

/// "user", "group" or "role".
std::string_view name_of(EntityKind kind);

/// The LDAP user or group with that name, or else with that current DN or login name. A DN may have any spelling.
/// Null if there is none, or several.
const Entity* find_ldap_entity(const View& view, EntityKind kind, std::string_view name);

// These return Errc::no_such_entity with the name in the message. `require_entity` also tries `find_ldap_entity`.
Result<Entity> require_entity(const View& view, EntityKind kind, std::string_view account, std::string_view name);
Result<ManagedPolicy> require_policy(const View& view, std::string_view account, std::string_view name);

bool is_built_in(const ManagedPolicy& policy);
/// The document of the default version.
std::string_view document_of(const ManagedPolicy& policy);

/// Creates a policy, or replaces its default version. A new policy with the name of a built-in one takes its place
/// wherever the account has attached that.
Result<ManagedPolicy> put_policy(Transaction& transaction, const std::string& account, const std::string& name,
                                 std::string document);

/// The account's users, groups and roles that the policy is attached to.
std::vector<const Entity*> holders_of(const View& view, std::string_view account, const ManagedPolicy& policy);
std::vector<const Entity*> members_of(const View& view, const Entity& group);
std::vector<std::string> attached_names(const View& view, const Entity& entity);
std::vector<std::string> group_names(const View& view, const Entity& user);

/// The ids of the stored LDAP groups that `user.ldap` names. A user must be in exactly these LDAP groups.
std::vector<std::string> ldap_group_ids(const View& view, const Entity& user);

/// Whether a local user or group, or one of LDAP, can have that name.
bool is_valid_name(std::string_view name);
bool is_valid_ldap_name(std::string_view name);

/// Adds `value` to a list such as `Entity::attached`, or removes it. Returns whether the list changed.
bool set_listed(std::vector<std::string>& list, const std::string& value, bool listed);

}  // namespace firn::identity
