#include "firn/ldap/sign_in.h"

#include <functional>
#include <utility>

#include "firn/base/try.h"
#include "firn/ldap/entities.h"

namespace firn::ldap {

Task<identity::Session> sign_in(Server& server, identity::Directory& directory, Password password) {
  CO_TRY_LET(const Person person, co_await server.authenticate(std::move(password)));
  CO_TRY_LET(identity::SnapshotPtr snapshot, co_await directory.current());
  const identity::Entity* user = find_entity(*snapshot, identity::EntityKind::user, person.dn);
  // A user whom no administrator has given anything takes no record.
  if (user != nullptr ? !is_current(*user, person) : has_stored_group(*snapshot, person)) {
    std::function<Result<>(identity::Transaction&)> store = [&person](identity::Transaction& changes) -> Result<> {
      TRY(put_user(changes, person));
      return {};
    };
    CO_TRY(co_await directory.change(std::move(store)));
    CO_TRY_LET(snapshot, co_await directory.current());
    user = find_entity(*snapshot, identity::EntityKind::user, person.dn);
  }
  if (user != nullptr && !user->enabled) co_return client_error(Errc::access_denied, "The user is disabled in Firn.");
  const identity::PrincipalPtr principal = user != nullptr ? snapshot->principal_of(*user) : nullptr;
  if (principal != nullptr && !principal->policies.empty()) co_return principal->session;
  co_return client_error(Errc::access_denied,
                         "Neither " + person.dn + " nor one of its groups has a policy. Ask an administrator for one.");
}

}  // namespace firn::ldap
