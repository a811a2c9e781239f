#include "firn/ldap/entities.h"

#include <algorithm>
#include <utility>

#include "firn/base/ascii.h"
#include "firn/base/log.h"
#include "firn/base/try.h"
#include "firn/identity/edits.h"
#include "firn/ldap/names.h"

namespace firn::ldap {

using identity::Entity;
using identity::EntityKind;
using identity::kDefaultAccount;
using identity::Transaction;
using identity::View;

namespace {

const Entity* stored(const View& view, EntityKind kind, std::string_view dn) {
  const Entity* const entity = view.entity(kind, kDefaultAccount, dn);
  return entity != nullptr && is_ldap(*entity) ? entity : nullptr;
}

Entity new_entity(EntityKind kind, const std::string& dn) {
  Entity entity{.kind = kind, .account = std::string(kDefaultAccount), .name = dn};
  entity.ldap.emplace();
  return entity;
}

identity::LdapEntry entry_of(const Person& person) {
  return {.login = person.login, .groups = person.groups, .id = person.id};
}

/// The user stays in its local groups.
Result<Entity> put_with_groups(Transaction& transaction, Entity user) {
  std::erase_if(user.groups, [&transaction](const std::string& id) {
    const Entity* const group = transaction.entity_by_id(id);
    return group == nullptr || is_ldap(*group);
  });
  std::ranges::move(identity::ldap_group_ids(transaction, user), std::back_inserter(user.groups));
  return transaction.put(std::move(user));
}

}  // namespace

const Entity* find_entity(const View& view, EntityKind kind, std::string_view name) {
  if (const std::optional<std::string> dn = normal_dn(name)) return stored(view, kind, *dn);
  if (kind != EntityKind::user || name.empty()) return nullptr;
  std::vector<const Entity*> users = view.entities(kind, kDefaultAccount);
  std::erase_if(users,
                [name](const Entity* user) { return !user->ldap || !equal_ignoring_case(user->ldap->login, name); });
  if (users.size() > 1) std::erase_if(users, [](const Entity* user) { return user->ldap->is_absent; });
  return users.size() == 1 ? users.front() : nullptr;
}

bool is_current(const Entity& user, const Person& person) { return user.ldap == entry_of(person); }

bool has_stored_group(const View& view, const Person& person) {
  return std::ranges::any_of(person.groups, [&view](const auto& dn) { return stored(view, EntityKind::group, dn); });
}

Result<Entity> put_user(Transaction& transaction, const Person& person) {
  const Entity* known = stored(transaction, EntityKind::user, person.dn);
  if (known != nullptr && known->ldap && !known->ldap->id.empty() && !person.id.empty() &&
      known->ldap->id != person.id) {
    log::info("ending the sessions and disabling the keys of {}: its LDAP entry was replaced", person.dn);
    TRY(shut_out(transaction, *known));
    known = stored(transaction, EntityKind::user, person.dn);
  }
  Entity user = known != nullptr ? *known : new_entity(EntityKind::user, person.dn);
  user.ldap = entry_of(person);
  return put_with_groups(transaction, std::move(user));
}

Result<Entity> put_group(Transaction& transaction, const std::string& dn) {
  if (const Entity* const known = stored(transaction, EntityKind::group, dn)) return *known;
  TRY_LET(Entity group, transaction.put(new_entity(EntityKind::group, dn)));
  const auto names_it = [&dn](const std::string& each) { return equal_ignoring_case(each, dn); };
  std::vector<Entity> members;
  for (const Entity* const user : transaction.entities(EntityKind::user, kDefaultAccount)) {
    if (user->ldap && std::ranges::any_of(user->ldap->groups, names_it)) members.push_back(*user);
  }
  for (Entity& member : members) TRY(put_with_groups(transaction, std::move(member)));
  return group;
}

Result<> shut_out(Transaction& transaction, Entity user) {
  std::vector<identity::AccessKey> active;
  for (const identity::AccessKey* const key : transaction.keys(user.account, user.id)) {
    if (key->active) active.push_back(*key);
  }
  for (identity::AccessKey& key : active) {
    key.active = false;
    TRY(transaction.put(std::move(key)));
  }
  const identity::LdapEntry last = user.ldap.value_or(identity::LdapEntry{});
  if (last.is_absent && active.empty()) return {};
  user.ldap = identity::LdapEntry{.login = last.login, .groups = {}, .is_absent = true};
  ++user.generation;
  TRY(put_with_groups(transaction, std::move(user)));
  return {};
}

}  // namespace firn::ldap
