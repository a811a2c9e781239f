#pragma once

#include "firn/identity/directory.h"
#include "firn/ldap/server.h"

namespace firn::ldap {

/// Checks the password, and stores the user's current groups. Returns the user's session, without times.
/// Sets `is_known` if the name is that of an entry, also if it fails.
/// Errors: those of `Server::authenticate`; access_denied if the user has no policy or is disabled; read_only_replica
/// if there is something to store and another site manages identities.
Task<identity::Session> sign_in(Server& server, identity::Directory& directory, Password password, bool& is_known);

}  // namespace firn::ldap
