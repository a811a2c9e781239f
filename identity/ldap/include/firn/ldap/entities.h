#pragma once

#include <map>
#include <string>
#include <string_view>

#include "firn/identity/directory.h"
#include "firn/ldap/server.h"

/// LDAP's users and groups are entities of the default account, so policies, keys, sessions and replication treat them
/// like any others. An entity follows the id of its entry. It keeps its first DN as its name, which policies may use.
namespace firn::ldap {

/// Empty for an entity that release 0.2.0 has rewritten.
const identity::LdapEntry& entry_of(const identity::Entity& entity);
Reference reference_to(const identity::Entity& entity);
/// The entity of that entry, or null. The DN decides only if one of the two has no id.
const identity::Entity* find_stored(const identity::View& view, identity::EntityKind kind, const Reference& entry);
/// The name that the entry has in Firn, or would get.
std::string name_for(const identity::View& view, identity::EntityKind kind, const Reference& entry);

/// Gives users' groups the names that policies see. Valid until a group of `view` changes.
class GroupNames {
 public:
  explicit GroupNames(const identity::View& view);
  /// The record for `person`. `user` is its entity, or null.
  identity::LdapEntry entry_for(const identity::Entity* user, const Person& person) const;

 private:
  std::vector<std::string> names_of(const Group& group, const identity::LdapEntry& before) const;

  const identity::View& view_;
  std::map<std::string, const identity::Entity*> by_id_;
};

/// The stored groups that lack members because `has_primary_members` is not set.
std::vector<const identity::Entity*> incomplete_groups(const identity::View& view);

/// Creates or updates the user. Errc::entity_already_exists if a local user has that name.
Result<identity::Entity> put_user(identity::Transaction& transaction, const Person& person);
/// Stores the result of `entry_for`. A user who returns gets its suspended keys back.
Result<identity::Entity> update_user(identity::Transaction& transaction, identity::Entity user,
                                     identity::LdapEntry entry);

/// Whether a group has the users whose primary group it is or contains. Release 0.3.0 and MinIO leave them out.
enum class PrimaryMembers : std::uint8_t { unchanged, if_new, include };
/// Creates or updates the group, with those stored users who are its members.
Result<identity::Entity> put_group(identity::Transaction& transaction, const Group& group,
                                   PrimaryMembers primary = PrimaryMembers::unchanged);
/// The record of a stored group whose entry is now `found`.
identity::LdapEntry group_entry(const identity::Entity& group, const Group& found);

enum class Keys : std::uint8_t { disable, suspend };
/// For a user who has left the directory: ends its sessions and makes its keys inactive.
Result<> shut_out(identity::Transaction& transaction, identity::Entity user, Keys keys);

/// Release 0.3.0 forgot the id of a user who left. An entry at its DN must not get that user's rights unasked.
bool may_be_namesake(const identity::Entity& user, const Person& person);

}  // namespace firn::ldap
