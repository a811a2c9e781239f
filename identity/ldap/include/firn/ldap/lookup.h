#pragma once

#include <string>

#include "firn/identity/directory.h"
#include "firn/ldap/server.h"

/// Lookups that need both the server and the stored entities. Their results are for `put_user` and `put_group`.
namespace firn::ldap {

/// The entry with that login name or DN, or else that of the stored entity with that name.
Task<Person> look_up_user(Server& server, const identity::View& view, std::string name);
Task<Group> look_up_group(Server& server, const identity::View& view, std::string dn);
/// The entry of a stored user, even if another entry has its name now.
Task<Person> look_up_stored(Server& server, const identity::Entity& user);

/// Sets `replaces` in the person and its groups.
Task<> find_replaced(Server& server, const identity::View& view, Person& person);

}  // namespace firn::ldap
