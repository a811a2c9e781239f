#include "searches.h"

#include <algorithm>
#include <array>
#include <boost/algorithm/string/replace.hpp>
#include <map>
#include <utility>

#include "account_state.h"
#include "firn/base/ascii.h"
#include "firn/base/digest.h"
#include "firn/base/try.h"
#include "firn/identity/edits.h"

namespace firn::ldap {
namespace {

/// The id attributes of OpenLDAP and Active Directory.
constexpr auto kIdAttributes = std::to_array<std::string_view>({"entryUUID", "objectGUID"});
constexpr std::size_t kIdBytesMax = 64;
constexpr int kNamesakesMax = 100;
/// Their names must fit into the user's record.
constexpr std::size_t kGroupBytesMax = 80 << 10;

Error not_in_ldap(const std::string& name) {
  return client_error(Errc::no_such_entity, "The LDAP server has no entry " + name + " that matches Firn's settings.");
}

Error unusable(const std::string& dn, const std::string& why) {
  return client_error(Errc::limit_exceeded, "Firn cannot use the LDAP entry " + dn + ": " + why + ".");
}

std::string id_of(const Entry& entry) {
  for (const std::string_view attribute : kIdAttributes) {
    if (!entry.first(attribute).empty()) return to_hex(entry.first(attribute).substr(0, kIdBytesMax));
  }
  return {};
}

/// An objectGUID is 16 bytes, and an entryUUID is text.
std::string id_assertion(const std::string& id) {
  constexpr std::size_t kGuidBytes = 16;
  std::string bytes;
  from_hex(id, bytes);
  return (bytes.size() == kGuidBytes ? "(objectGUID=" : "(entryUUID=") + binary_filter_value(bytes) + ')';
}

Search id_search(std::string base) {
  return {.base = std::move(base), .attributes = std::vector<std::string>(kIdAttributes.begin(), kIdAttributes.end())};
}

AccountState current_state(const Entry& user) { return state_of(user, system_clock_source().now_unix_ms()); }

/// The names by which the assertion finds an entry with these values.
std::vector<std::string> logins_in(const std::vector<std::string>& values, const LoginAssertion& assertion) {
  std::vector<std::string> logins;
  for (std::string_view value : values) {
    if (!starts_with_ignoring_case(value, assertion.before)) continue;
    value.remove_prefix(assertion.before.size());
    const std::size_t end = value.size() - std::min(value.size(), assertion.after.size());
    if (equal_ignoring_case(value.substr(end), assertion.after)) logins.emplace_back(value.substr(0, end));
  }
  return logins;
}

/// The group filter for any user. Empty if presence tests cannot express that.
std::string for_any_member(std::string filter) {
  boost::replace_all(filter, ":1.2.840.113556.1.4.1941:=%d)", "=*)");
  boost::replace_all(filter, "=%d)", "=*)");
  boost::replace_all(filter, "=%s)", "=*)");
  return filter.find_first_of("%!") == std::string::npos ? filter : std::string();
}

}  // namespace

Search Searches::user_search(std::string base, std::string_view login_pattern) const {
  Search search = id_search(std::move(base));
  search.filter = fill_filter(options_.user_filter, login_pattern, {});
  search.attributes.insert(search.attributes.end(), kStateAttributes.begin(), kStateAttributes.end());
  for (const LoginAssertion& assertion : assertions_)
    identity::set_listed(search.attributes, assertion.attribute, true);
  return search;
}

Result<std::vector<Entry>> Searches::search_bases(Search search, const std::vector<std::string>& bases) {
  std::vector<Entry> entries;
  search.is_subtree = true;
  for (const std::string& base : bases) {
    search.base = base;
    auto found = connection_.search(search);
    if (found.code() == Errc::no_such_entity) return unavailable(found.error().detail);
    if (!found) return found;
    for (Entry& entry : *found) {
      if (std::ranges::count(entries, entry.dn, &Entry::dn) == 0) entries.push_back(std::move(entry));
    }
  }
  return entries;
}

Result<Entry> Searches::entry_of_login(const std::string& login) {
  auto found = search_bases(user_search({}, filter_value(login)), options_.user_bases);
  if (found.code() == Errc::limit_exceeded || (found && found->size() > 1)) {
    return client_error(Errc::no_such_entity, "Several LDAP entries have the name " + login + ".");
  }
  if (!found) return found.error();
  if (found->empty()) return not_in_ldap(login);
  return std::move(found->front());
}

Result<Entry> Searches::entry_at(const Search& search, const std::vector<std::string>& bases) {
  const auto base = std::ranges::find_if(bases, [&](const std::string& each) { return is_below(search.base, each); });
  if (base == bases.end()) return not_in_ldap(search.base);
  auto found = connection_.search(search);
  if (!found && found.code() != Errc::no_such_entity) return found.error();
  if (found && !found->empty()) return std::move(found->front());
  TRY(check_readable(*base));
  return not_in_ldap(search.base);
}

Result<Entry> Searches::locate(Search search, const std::string& id, const std::vector<std::string>& bases) {
  // The DN comes first, because a server may have no index of the ids.
  Result<Entry> entry = entry_at(search, bases);
  if (id.empty() || (entry ? id_of(*entry) == id : entry.code() != Errc::no_such_entity)) return entry;
  if (entry && id_of(*entry).empty()) return entry;
  search.filter = "(&" + id_assertion(id) + search.filter + ')';
  auto found = search_bases(search, bases);
  if (!found) return unavailable(found.error().detail);
  if (found->empty()) return not_in_ldap(search.base);
  return std::move(found->front());
}

Result<> Searches::check_readable(const std::string& base) {
  const auto found = connection_.search({.base = base});
  if (found && !found->empty()) return {};
  return unavailable(found ? "the search account cannot read " + base : found.error().detail);
}

/// LDAP ignores case and some spaces, so the name as typed would let a user choose the value of ${ldap:username}.
std::string Searches::login_in(const Entry& user) const {
  std::vector<std::string> logins;
  for (std::size_t i = 0; i < assertions_.size() && logins.empty(); ++i)
    logins = logins_in(user.all(assertions_[i].attribute), assertions_[i]);
  const std::string own = first_value(user.dn);
  return logins.empty() || std::ranges::count(logins, own) != 0 ? own : std::ranges::min(logins);
}

Result<std::string> Searches::login_of(const Entry& user) {
  std::string login = login_in(user);
  Search search = user_search({}, filter_value(login));
  search.entries_max = kNamesakesMax;
  const auto named = search_bases(std::move(search), options_.user_bases);
  if (!named) return unavailable(named.error().detail);
  if (std::ranges::count(*named, user.dn, &Entry::dn) == 0) {
    return unavailable("the search account cannot read the login name of " + user.dn);
  }
  if (!identity::is_valid_name(login)) return unusable(user.dn, "its login name is not valid as a user's name");
  const auto has_it = [&](const Entry& other) {
    return other.dn != user.dn && equal_ignoring_case(login_in(other), login);
  };
  if (std::ranges::any_of(*named, has_it)) return unusable(user.dn, "another entry has its login name " + login);
  return login;
}

/// A group that is left out might have had a Deny.
Result<std::vector<Group>> Searches::groups_of(const Entry& user, const std::string& login) {
  for (const std::string& base : options_.group_bases) TRY(check_readable(base));
  const Result<GroupFilters> filters = domain_.filters_for(user, options_.group_filter);
  if (!filters) return unavailable(filters.error().detail);
  std::map<std::string, Group> by_dn;
  for (const bool is_primary : {false, true}) {
    Search search = id_search({});
    search.filter =
        fill_filter(is_primary ? filters->primary : filters->listed, filter_value(login), filter_value(user.dn));
    search.entries_max = kGroupsOfUserMax;
    if (search.filter.empty()) continue;
    const auto found = search_bases(search, options_.group_bases);
    if (found.code() == Errc::limit_exceeded) return unusable(user.dn, "it is in too many groups");
    if (!found) return found.error();
    for (const Entry& group : *found) {
      // No policy can be attached to a group whose name is not valid.
      const std::string dn = normal_dn(group.dn).value_or("");
      if (identity::is_valid_ldap_name(dn)) by_dn.emplace(dn, Group{{dn, id_of(group)}, is_primary});
    }
  }
  // If the user has just moved, no group has listed this DN.
  TRY(check_readable(user.dn));
  std::vector<Group> groups;
  std::size_t bytes = 0;
  for (auto& [dn, group] : by_dn) bytes += groups.emplace_back(std::move(group)).dn.size();
  if (bytes > kGroupBytesMax || std::cmp_greater(groups.size(), kGroupsOfUserMax)) {
    return unusable(user.dn, "it is in too many groups");
  }
  return groups;
}

Result<Person> Searches::describe(const Entry& user) {
  const AccountState state = current_state(user);
  if (!is_open(state)) {
    const char* const reason = state == AccountState::expired ? " has expired." : " is disabled.";
    return client_error(Errc::no_such_entity, "The LDAP account " + user.dn + reason);
  }
  Person person;
  person.is_state_hidden = state == AccountState::hidden;
  person.dn = normal_dn(user.dn).value_or("");
  if (!identity::is_valid_ldap_name(person.dn)) return unusable(user.dn, "its DN is too long or is not text");
  TRY_LET(person.login, login_of(user));
  TRY_LET(person.groups, groups_of(user, person.login));
  person.id = id_of(user);
  return person;
}

Result<Person> Searches::authenticate(const Entry& user, const std::string& password) {
  Result<Person> person = describe(user);
  // A caller without the password learns nothing about the entry.
  TRY(connection_.bind(user.dn, password));
  return person;
}

Result<Person> Searches::find_user(const std::string& login_or_dn) {
  const std::optional<std::string> dn = normal_dn(login_or_dn);
  TRY_LET(const Entry user, dn ? entry_at(user_search(*dn, "*"), options_.user_bases) : entry_of_login(login_or_dn));
  return describe(user);
}

Result<Group> Searches::find_group(const std::string& dn) {
  const std::optional<std::string> asked = normal_dn(dn);
  if (!asked) return client_error(Errc::no_such_entity, "Name an LDAP group by its DN, such as cn=data,dc=example.");
  return locate_group({*asked});
}

Result<AccountState> Searches::check_account(const Reference& user) {
  Search search = user_search(user.dn, "*");
  const Result<Entry> matching = locate(search, user.id, options_.user_bases);
  if (matching) return current_state(*matching);
  if (matching.code() != Errc::no_such_entity) return matching.error();
  search.filter = Search().filter;
  const Result<Entry> any = locate(search, user.id, options_.user_bases);
  if (any.code() == Errc::no_such_entity) return AccountState::deleted;
  if (!any) return any.error();
  const AccountState state = current_state(*any);
  return is_open(state) ? AccountState::filtered : state;
}

Result<Person> Searches::read_user(const Reference& user) {
  TRY_LET(const Entry entry, locate(user_search(user.dn, "*"), user.id, options_.user_bases));
  return describe(entry);
}

Result<Group> Searches::read_group(const Reference& group) {
  TRY_LET(Group found, locate_group(group));
  const std::string any_member = for_any_member(options_.group_filter);
  if (any_member.empty()) return found;
  const Result<Entry> matching = entry_at({.base = found.dn, .filter = any_member}, options_.group_bases);
  if (matching.code() != Errc::no_such_entity) return found;
  // The filter hides its members, and so its Deny.
  const Search has_members{.base = found.dn, .filter = "(|(member=*)(uniqueMember=*)(memberUid=*))"};
  return entry_at(has_members, options_.group_bases) ? Result<Group>(matching.error()) : found;
}

Result<Group> Searches::locate_group(const Reference& group) {
  Result<Entry> entry = locate(id_search(group.dn), group.id, options_.group_bases);
  if (entry.code() == Errc::no_such_entity && !group.id.empty()) return locate_group({group.dn});
  if (!entry) return entry.error();
  return Group{{normal_dn(entry->dn).value_or(group.dn), id_of(*entry)}};
}

}  // namespace firn::ldap
