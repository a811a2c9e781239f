// The routes below idp/ldap/ are those for local identities, except for how they name a user or a group.
#include <utility>

#include "firn/base/try.h"
#include "firn/ldap/entities.h"
#include "firn/ldap/lookup.h"
#include "route_table.h"

namespace firn::minio_admin {

using identity::EntityKind;

namespace {

Error as_missing(Error failure, const Failure& missing) {
  return failure.code == Errc::no_such_entity ? fail(missing, std::move(failure.message)) : failure;
}

/// The edit stores the user, and puts its stored name into the body.
Result<> store_user_first(Call& call, Result<ldap::Person> person, std::string_view member) {
  if (!person) return as_missing(std::move(person).error(), kNoSuchUser);
  call.first_edit = [&call, member, person = *std::move(person)](identity::Transaction& changes) -> Result<> {
    TRY_LET(const identity::Entity user, ldap::put_user(changes, person));
    call.body[member] = user.name;
    return Unit{};
  };
  return Unit{};
}

Task<> look_up_named(Call& call, ldap::Server& server, const identity::View& view, std::string_view member) {
  CO_TRY_LET(std::string name, text_at(call.body, member));
  Result<ldap::Person> person = co_await ldap::look_up_user(server, view, std::move(name));
  if (person) call.body[member] = person->dn;  // For the audit log.
  co_return store_user_first(call, std::move(person), member);
}

}  // namespace

Task<> look_up_holder(Call& call, ldap::Server& server, const identity::View& view) {
  CO_TRY_LET(std::string name, text_at(call.body, "group"));
  if (name.empty()) co_return co_await look_up_named(call, server, view, "user");
  Result<ldap::Group> found = co_await ldap::look_up_group(server, view, std::move(name));
  if (!found) co_return as_missing(std::move(found).error(), kNoSuchGroup);
  call.body["group"] = found->dn;
  call.first_edit = [&call, found = *std::move(found)](identity::Transaction& changes) -> Result<> {
    TRY_LET(const identity::Entity group, ldap::put_group(changes, found, ldap::PrimaryMembers::if_new));
    call.body["group"] = group.name;
    return Unit{};
  };
  co_return Unit{};
}

/// Users who ask for a key of their own are looked up too, so that one who has just left gets none.
Task<> look_up_parent(Call& call, ldap::Server& server, const identity::View& view) {
  CO_TRY_LET(const std::string target, text_at(call.body, "targetUser"));
  if (!call.names_caller(target)) co_return co_await look_up_named(call, server, view, "targetUser");
  const identity::Entity* const caller = view.entity_by_id(call.caller().id);
  if (caller == nullptr || !is_ldap(*caller)) co_return fail(kNoSuchUser, "The caller is no LDAP user. Name one.");
  call.body["targetUser"] = caller->name;
  Result<ldap::Person> person = co_await ldap::look_up_stored(server, *caller);
  if (person && ldap::find_stored(view, EntityKind::user, *person) != caller) {
    co_return fail(kNoSuchUser, "The caller's LDAP entry belongs to another user.");
  }
  co_return store_user_first(call, std::move(person), "targetUser");
}

}  // namespace firn::minio_admin
