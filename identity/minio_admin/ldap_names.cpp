// The routes below idp/ldap/ are those for local identities, except for how they name a user or a group.
#include <utility>

#include "firn/base/try.h"
#include "firn/ldap/entities.h"
#include "route_table.h"

namespace firn::minio_admin {

using identity::EntityKind;

namespace {

Error as_missing(Error failure, const Failure& missing) {
  return failure.code == Errc::no_such_entity ? fail(missing, std::move(failure.message)) : failure;
}

Task<> look_up_user(Call& call, ldap::Server& server, std::string_view member) {
  CO_TRY_LET(std::string name, text_at(call.body, member));
  Result<ldap::Person> person = co_await server.find_user(std::move(name));
  if (!person) co_return as_missing(std::move(person).error(), kNoSuchUser);
  call.body[member] = person->dn;
  call.first_edit = [person = *std::move(person)](identity::Transaction& changes) -> Result<> {
    TRY(ldap::put_user(changes, person));
    return Unit{};
  };
  co_return Unit{};
}

}  // namespace

Task<> look_up_holder(Call& call, ldap::Server& server) {
  CO_TRY_LET(std::string group, text_at(call.body, "group"));
  if (group.empty()) co_return co_await look_up_user(call, server, "user");
  Result<std::string> dn = co_await server.find_group(std::move(group));
  if (!dn) co_return as_missing(std::move(dn).error(), kNoSuchGroup);
  call.body["group"] = *dn;
  call.first_edit = [dn = *std::move(dn)](identity::Transaction& changes) -> Result<> {
    TRY(ldap::put_group(changes, dn));
    return Unit{};
  };
  co_return Unit{};
}

/// Users who ask for a key of their own are looked up too, so that one who has just left gets none.
Task<> look_up_parent(Call& call, ldap::Server& server) {
  CO_TRY_LET(const std::string target, text_at(call.body, "targetUser"));
  if (call.names_caller(target)) {
    if (!identity::is_ldap_id(call.caller().id)) co_return fail(kNoSuchUser, "The caller is no LDAP user. Name one.");
    call.body["targetUser"] = call.caller().name;
  }
  co_return co_await look_up_user(call, server, "targetUser");
}

}  // namespace firn::minio_admin
