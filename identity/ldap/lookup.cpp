#include "firn/ldap/lookup.h"

#include <utility>

#include "firn/base/try.h"
#include "firn/identity/edits.h"
#include "firn/ldap/entities.h"

namespace firn::ldap {
namespace {

using identity::Entity;
using identity::EntityKind;

/// The stored entity of another entry, whose name is the DN of this new one. Null if none.
const Entity* namesake_of(const identity::View& view, EntityKind kind, const Reference& entry) {
  const Entity* const namesake = view.entity(kind, identity::kDefaultAccount, entry.dn);
  return namesake != nullptr && is_ldap(*namesake) && find_stored(view, kind, entry) == nullptr ? namesake : nullptr;
}

Task<Group> read_stored_group(Server& server, const Entity& group) {
  CO_TRY_LET(auto found, co_await server.read_groups({reference_to(group)}));
  co_return std::move(found.front());
}

Task<> find_replaced_group(Server& server, const identity::View& view, Group& group) {
  const Entity* const namesake = namesake_of(view, EntityKind::group, group);
  if (namesake == nullptr || !entry_of(*namesake).moved_to.empty()) co_return Unit{};
  CO_TRY_LET(const Group found, co_await read_stored_group(server, *namesake));
  if (found.id == group.id) group.replaces = namesake->id;
  co_return Unit{};
}

}  // namespace

Task<> find_replaced(Server& server, const identity::View& view, Person& person) {
  for (Group& group : person.groups) CO_TRY(co_await find_replaced_group(server, view, group));
  const Entity* const namesake = namesake_of(view, EntityKind::user, person);
  if (namesake == nullptr) co_return Unit{};
  CO_TRY_LET(auto states, co_await server.check_accounts({reference_to(*namesake)}));
  CO_TRY_LET(const AccountState state, std::move(states.front()));
  if (state == AccountState::deleted) person.replaces = namesake->id;
  co_return Unit{};
}

Task<Person> look_up_stored(Server& server, const Entity& user) {
  CO_TRY_LET(auto found, co_await server.read_users({reference_to(user)}));
  co_return std::move(found.front());
}

Task<Person> look_up_user(Server& server, const identity::View& view, std::string name) {
  Result<Person> person = co_await server.find_user(name);
  if (person) CO_TRY(co_await find_replaced(server, view, *person));
  if (person.code() != Errc::no_such_entity || name.find('=') == std::string::npos) co_return person;
  const Entity* const user = identity::find_ldap_entity(view, EntityKind::user, name);
  if (user == nullptr) co_return person;
  co_return co_await look_up_stored(server, *user);
}

Task<Group> look_up_group(Server& server, const identity::View& view, std::string dn) {
  Result<Group> found = co_await server.find_group(dn);
  if (found) CO_TRY(co_await find_replaced_group(server, view, *found));
  if (found.code() != Errc::no_such_entity) co_return found;
  const Entity* const group = identity::find_ldap_entity(view, EntityKind::group, dn);
  if (group == nullptr) co_return found;
  co_return co_await read_stored_group(server, *group);
}

}  // namespace firn::ldap
