#include "firn/ldap/sign_in.h"

#include <algorithm>
#include <functional>
#include <utility>

#include "firn/base/try.h"
#include "firn/ldap/entities.h"
#include "firn/ldap/lookup.h"

namespace firn::ldap {
namespace {

bool has_stored_group(const identity::View& view, const identity::LdapEntry& entry) {
  return std::ranges::any_of(entry.groups, [&view](const std::string& name) {
    const identity::Entity* const group = view.entity(identity::EntityKind::group, identity::kDefaultAccount, name);
    return group != nullptr && is_ldap(*group);
  });
}

bool gives_same_rights(const identity::LdapEntry& stored, const identity::LdapEntry& found) {
  return !stored.is_absent && stored.id == found.id && stored.login == found.login && stored.groups == found.groups;
}

Task<> store_person(identity::Directory& directory, const identity::View& view, const Person& person) {
  const identity::Entity* const user = find_stored(view, identity::EntityKind::user, person);
  const identity::LdapEntry entry = GroupNames(view).entry_for(user, person);
  const bool replaces = !std::ranges::all_of(person.groups, [](const Group& group) { return group.replaces.empty(); });
  // A user whom no administrator has given anything takes no record.
  if (!replaces && (user != nullptr ? user->ldap == entry : !has_stored_group(view, entry))) co_return Unit{};
  std::function<Result<>(identity::Transaction&)> store = [&person](identity::Transaction& changes) -> Result<> {
    TRY(put_user(changes, person));
    return {};
  };
  const Result<> stored = co_await directory.change(std::move(store));
  // The managing site may not have seen a move yet, or may run a release that stores less.
  const bool is_enough = !replaces && user != nullptr && gives_same_rights(entry_of(*user), entry);
  co_return stored.code() == Errc::read_only_replica&& is_enough ? Result<>() : stored;
}

}  // namespace

Task<identity::Session> sign_in(Server& server, identity::Directory& directory, Password password, bool& is_known) {
  CO_TRY_LET(Person person, co_await server.authenticate(std::move(password), is_known));
  CO_TRY_LET(identity::SnapshotPtr snapshot, co_await directory.current());
  CO_TRY(co_await find_replaced(server, *snapshot, person));
  CO_TRY(co_await store_person(directory, *snapshot, person));
  CO_TRY_LET(snapshot, co_await directory.current());
  const identity::Entity* const user = find_stored(*snapshot, identity::EntityKind::user, person);
  if (user != nullptr && !user->enabled) co_return client_error(Errc::access_denied, "The user is disabled in Firn.");
  const identity::PrincipalPtr principal = user != nullptr ? snapshot->principal_of(*user) : nullptr;
  if (principal != nullptr && !principal->policies.empty()) co_return principal->session;
  co_return client_error(Errc::access_denied,
                         "Neither " + person.dn + " nor one of its groups has a policy. Ask an administrator for one.");
}

}  // namespace firn::ldap
