#include "firn/ldap/entities.h"

#include <algorithm>
#include <cstring>
#include <set>
#include <utility>

#include "firn/base/ascii.h"
#include "firn/base/digest.h"
#include "firn/base/log.h"
#include "firn/base/try.h"
#include "firn/identity/edits.h"

namespace firn::ldap {

using identity::AccessKey;
using identity::Entity;
using identity::EntityKind;
using identity::kDefaultAccount;
using identity::LdapEntry;
using identity::Transaction;
using identity::View;

namespace {

/// A user's groups get further names only up to this size, so that the record stays within its limit.
constexpr std::size_t kGroupNameBytesMax = 80 << 10;

using MarkedNames = std::map<std::string, std::uint64_t>;

const Entity* named(const View& view, EntityKind kind, std::string_view dn) {
  const Entity* const entity = view.entity(kind, kDefaultAccount, dn);
  return entity != nullptr && is_ldap(*entity) ? entity : nullptr;
}

/// Stored. The ids of 1,000 groups would not fit into a user's record.
std::uint64_t mark_of(const std::string& id) {
  std::uint64_t mark = 0;
  if (!id.empty()) std::memcpy(&mark, sha256(as_bytes(id)).data(), sizeof mark);
  return mark;
}

/// For an entry whose DN is the name of another one.
std::string distinct_name(const Reference& entry) {
  constexpr std::size_t kDigits = 8;
  return "id=" + to_hex(sha256(as_bytes(entry.id))).substr(0, kDigits) + '+' + entry.dn;
}

std::string unless_equal(const std::string& dn, const std::string& name) {
  return equal_ignoring_case(dn, name) ? "" : dn;
}

MarkedNames marked_names(const LdapEntry& entry) {
  MarkedNames names;
  for (std::size_t i = 0; i < entry.groups.size(); ++i) {
    names[entry.groups[i]] = i < entry.group_marks.size() ? entry.group_marks[i] : 0;
  }
  return names;
}

void set_groups(LdapEntry& entry, const MarkedNames& names) {
  entry.groups.clear();
  entry.group_marks.clear();
  for (const auto& [name, mark] : names) {
    entry.groups.push_back(name);
    entry.group_marks.push_back(mark);
  }
}

Entity new_entity(const View& view, EntityKind kind, const Reference& entry) {
  return {.kind = kind, .account = std::string(kDefaultAccount), .name = name_for(view, kind, entry)};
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

std::vector<AccessKey> keys_of(const View& view, const Entity& user) {
  std::vector<AccessKey> keys;
  for (const AccessKey* const key : view.keys(user.account, user.id)) keys.push_back(*key);
  return keys;
}

/// Frees the name of a deleted user. It is disabled, because a Deny of that name would miss it if it were restored.
Result<> retire(Transaction& transaction, const std::string& id) {
  TRY(shut_out(transaction, *transaction.entity_by_id(id), Keys::disable));
  Entity user = *transaction.entity_by_id(id);
  LdapEntry entry = entry_of(user);
  // The editor accepts a new name only with a change of this record.
  entry.login.clear();
  entry.moved_to = reference_to(user).dn;
  const std::string name = std::exchange(user.name, distinct_name({user.name, entry.id}));
  log::info("the user {} is disabled and renamed to {}: its LDAP entry was replaced", name, user.name);
  user.ldap = std::move(entry);
  user.enabled = false;
  TRY(transaction.put(std::move(user)));
  return {};
}

/// Gives the group's name to its stored members, and takes it from the members of a group that had it before.
Result<> update_members(Transaction& transaction, const Entity& group) {
  const std::uint64_t mark = mark_of(entry_of(group).id);
  std::vector<Entity> affected;
  for (const Entity* const user : transaction.entities(EntityKind::user, kDefaultAccount)) {
    LdapEntry entry = entry_of(*user);
    const auto has_mark = [mark](const auto& marks) { return mark != 0 && std::ranges::count(marks, mark) != 0; };
    const auto is_name = [&group](const std::string& name) { return equal_ignoring_case(name, group.name); };
    const bool is_member =
        has_mark(entry.group_marks) || (entry_of(group).has_primary_members && has_mark(entry.primary_marks));
    if (!is_member && std::ranges::none_of(entry.groups, is_name)) continue;
    MarkedNames names = marked_names(entry);
    std::erase_if(names, [&](const auto& each) {
      return is_name(each.first) && mark != 0 && each.second != 0 && each.second != mark;
    });
    if (is_member && std::ranges::none_of(names, is_name, &MarkedNames::value_type::first)) names[group.name] = mark;
    set_groups(entry, names);
    affected.emplace_back(*user).ldap = std::move(entry);
  }
  for (Entity& user : affected) TRY(put_with_groups(transaction, std::move(user)));
  return {};
}

}  // namespace

const LdapEntry& entry_of(const Entity& entity) {
  static const LdapEntry kNone;
  return entity.ldap ? *entity.ldap : kNone;
}

Reference reference_to(const Entity& entity) {
  const LdapEntry& entry = entry_of(entity);
  return {entry.moved_to.empty() ? entity.name : entry.moved_to, entry.id};
}

const Entity* find_stored(const View& view, EntityKind kind, const Reference& entry) {
  const Entity* const namesake = named(view, kind, entry.dn);
  if (namesake != nullptr && entry_of(*namesake).id == entry.id) return namesake;
  for (const Entity* const entity : view.entities(kind, kDefaultAccount)) {
    const LdapEntry& its = entry_of(*entity);
    if (entry.id.empty() ? equal_ignoring_case(its.moved_to, entry.dn) : its.id == entry.id) return entity;
  }
  if (namesake == nullptr || !entry_of(*namesake).moved_to.empty()) return nullptr;
  return entry.id.empty() || entry_of(*namesake).id.empty() ? namesake : nullptr;
}

bool may_be_namesake(const Entity& user, const Person& person) {
  const bool has_rights = !user.attached.empty() || !user.inline_policies.empty() || !user.groups.empty();
  return has_rights && entry_of(user).is_absent && entry_of(user).id.empty() && !person.id.empty();
}

std::string name_for(const View& view, EntityKind kind, const Reference& entry) {
  if (const Entity* const known = find_stored(view, kind, entry)) return known->name;
  return named(view, kind, entry.dn) == nullptr ? entry.dn : distinct_name(entry);
}

GroupNames::GroupNames(const View& view) : view_(view) {
  for (const Entity* const group : view.entities(EntityKind::group, kDefaultAccount)) {
    if (!entry_of(*group).id.empty()) by_id_.emplace(entry_of(*group).id, group);
  }
}

/// The stored name, the current DN, and the DNs that the group had during this membership. The name of a stored group
/// makes a user its member, so no other group may use it.
std::vector<std::string> GroupNames::names_of(const Group& group, const LdapEntry& before) const {
  const auto found = by_id_.find(group.id);
  const Entity* own = found == by_id_.end() ? nullptr : found->second;
  if (group.id.empty()) own = find_stored(view_, EntityKind::group, group);
  if (group.is_primary && (own == nullptr || !entry_of(*own).has_primary_members)) return {};
  std::vector<std::string> names{group.dn};
  if (own != nullptr && !equal_ignoring_case(own->name, group.dn)) names.insert(names.begin(), own->name);
  const std::uint64_t mark = mark_of(group.id);
  for (std::size_t i = 0; i < std::min(before.groups.size(), before.group_marks.size()); ++i) {
    if (mark != 0 && before.group_marks[i] == mark) identity::set_listed(names, before.groups[i], true);
  }
  std::erase_if(names, [&](const std::string& name) {
    const Entity* const owner = named(view_, EntityKind::group, name);
    return owner != nullptr && owner != own && (own != nullptr || !entry_of(*owner).id.empty());
  });
  if (names.empty()) names.push_back(distinct_name(group));
  return names;
}

LdapEntry GroupNames::entry_for(const Entity* user, const Person& person) const {
  const LdapEntry before = user != nullptr ? entry_of(*user) : LdapEntry{};
  LdapEntry entry{.login = person.login, .groups = {}, .id = person.id.empty() ? before.id : person.id};
  if (user != nullptr) entry.moved_to = unless_equal(person.dn, user->name);
  MarkedNames names, further;
  std::size_t bytes = 0;
  for (const Group& group : person.groups) {
    const std::uint64_t mark = mark_of(group.id);
    if (group.is_primary) entry.primary_marks.push_back(mark);
    const std::vector<std::string> all = names_of(group, before);
    for (const std::string& name : all) (name == all.front() ? names : further).emplace(name, mark);
    if (!all.empty()) bytes += all.front().size();
  }
  for (const auto& [name, mark] : further) {
    bytes += name.size() + sizeof mark;
    if (bytes <= kGroupNameBytesMax) names.emplace(name, mark);
  }
  set_groups(entry, names);
  return entry;
}

std::vector<const Entity*> incomplete_groups(const View& view) {
  std::set<std::uint64_t> marks;
  for (const Entity* const user : view.entities(EntityKind::user, kDefaultAccount)) {
    marks.insert(entry_of(*user).primary_marks.begin(), entry_of(*user).primary_marks.end());
  }
  std::vector<const Entity*> groups = view.entities(EntityKind::group, kDefaultAccount);
  std::erase_if(groups, [&marks](const Entity* group) {
    const LdapEntry& entry = entry_of(*group);
    return entry.id.empty() || entry.has_primary_members || !marks.contains(mark_of(entry.id));
  });
  return groups;
}

Result<Entity> update_user(Transaction& transaction, Entity user, LdapEntry entry) {
  const bool returns = entry_of(user).is_absent && !entry.id.empty() && entry_of(user).id == entry.id;
  user.ldap = std::move(entry);
  TRY_LET(Entity updated, put_with_groups(transaction, std::move(user)));
  if (!returns) return updated;
  for (AccessKey& key : keys_of(transaction, updated)) {
    if (!key.is_suspended) continue;
    key.active = true;
    TRY(transaction.put(std::move(key)));
  }
  return updated;
}

Result<Entity> put_user(Transaction& transaction, const Person& person) {
  for (const Group& group : person.groups) {
    if (transaction.entity_by_id(group.replaces) != nullptr) TRY(put_group(transaction, group));
  }
  Entity user;
  if (const Entity* const known = find_stored(transaction, EntityKind::user, person)) {
    if (may_be_namesake(*known, person)) {
      return client_error(Errc::access_denied,
                          "A user who has left had this name and its own rights. An administrator must first remove "
                          "that user with `firn user remove`.");
    }
    user = *known;
  } else {
    const Entity* const former = transaction.entity_by_id(person.replaces);
    // Creating an account again must not lift a block.
    const bool is_blocked = former != nullptr && !former->enabled;
    if (former != nullptr) TRY(retire(transaction, person.replaces));
    user = new_entity(transaction, EntityKind::user, person);
    user.enabled = !is_blocked;
  }
  LdapEntry entry = GroupNames(transaction).entry_for(&user, person);
  return update_user(transaction, std::move(user), std::move(entry));
}

LdapEntry group_entry(const Entity& group, const Group& found) {
  LdapEntry entry = entry_of(group);
  entry.is_absent = false;
  entry.moved_to = unless_equal(found.dn, group.name);
  if (!found.id.empty()) entry.id = found.id;
  return entry;
}

Result<Entity> put_group(Transaction& transaction, const Group& group, PrimaryMembers primary) {
  // An import knows only the name.
  const Entity* known = group.id.empty() ? named(transaction, EntityKind::group, group.dn) : nullptr;
  if (known != nullptr) return *known;
  known = find_stored(transaction, EntityKind::group, group);
  if (known == nullptr) known = transaction.entity_by_id(group.replaces);
  Entity entity = known != nullptr ? *known : new_entity(transaction, EntityKind::group, group);
  LdapEntry entry = group_entry(entity, group);
  entry.has_primary_members |=
      primary == PrimaryMembers::include || (primary == PrimaryMembers::if_new && known == nullptr);
  if (entity.ldap == entry) return entity;
  entity.ldap = std::move(entry);
  TRY_LET(Entity updated, transaction.put(std::move(entity)));
  TRY(update_members(transaction, updated));
  return updated;
}

Result<> shut_out(Transaction& transaction, Entity user, Keys keys) {
  const LdapEntry last = entry_of(user);
  bool had_access = !last.is_absent;
  for (AccessKey& key : keys_of(transaction, user)) {
    // A suspension is left over if an earlier release has handled the user's return.
    const bool is_left_over = key.is_suspended && !last.is_absent;
    if (!key.active && !is_left_over) continue;
    had_access = true;
    key.is_suspended = key.active && keys == Keys::suspend && !last.id.empty();
    key.active = false;
    TRY(transaction.put(std::move(key)));
  }
  if (!had_access) return {};
  user.ldap = LdapEntry{.login = last.login, .groups = {}, .is_absent = true, .id = last.id, .moved_to = last.moved_to};
  // A Deny may name the former DN of a group, which the server no longer tells when the user returns.
  MarkedNames names = marked_names(last);
  std::erase_if(names, [&](const auto& each) { return named(transaction, EntityKind::group, each.first) != nullptr; });
  set_groups(*user.ldap, names);
  ++user.generation;
  TRY(put_with_groups(transaction, std::move(user)));
  return {};
}

}  // namespace firn::ldap
