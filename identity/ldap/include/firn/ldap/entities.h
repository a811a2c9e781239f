#pragma once

#include <string>
#include <string_view>

#include "firn/identity/directory.h"
#include "firn/ldap/server.h"

/// LDAP's users and groups are entities of the default account, named by their DNs. Policies, keys, sessions and
/// replication therefore treat them like any others.
namespace firn::ldap {

/// The stored LDAP user or group with that DN in any spelling, or else the user with that login name. Null if none.
const identity::Entity* find_entity(const identity::View& view, identity::EntityKind kind, std::string_view name);

/// Whether the stored user is as the server describes it.
bool is_current(const identity::Entity& user, const Person& person);
/// Whether one of the user's groups is stored.
bool has_stored_group(const identity::View& view, const Person& person);

/// Creates or updates the user. An earlier entry with that DN is shut out.
/// Errc::entity_already_exists if a local user has that name.
Result<identity::Entity> put_user(identity::Transaction& transaction, const Person& person);
/// Creates the group unless it exists, with those stored users who are its members. `dn` is normal.
Result<identity::Entity> put_group(identity::Transaction& transaction, const std::string& dn);
/// For a user who has left the directory: ends its sessions and disables its keys. They stay so if the DN returns,
/// because it may then be another person's.
Result<> shut_out(identity::Transaction& transaction, identity::Entity user);

}  // namespace firn::ldap
