#include "searches.h"

#include <algorithm>
#include <array>
#include <span>
#include <utility>

#include "firn/base/ascii.h"
#include "firn/base/digest.h"
#include "firn/base/try.h"
#include "firn/identity/edits.h"

namespace firn::ldap {
namespace {

/// Of OpenLDAP and of Active Directory.
constexpr auto kIdAttributes = std::to_array<std::string_view>({"entryUUID", "objectGUID"});
constexpr std::size_t kIdBytesMax = 64;
constexpr int kNamesakesMax = 100;
constexpr int kGroupsOfUserMax = 1000;
/// Their names must fit into the user's record.
constexpr std::size_t kGroupBytesMax = 80 << 10;

Error not_in_ldap(const std::string& name) {
  return client_error(Errc::no_such_entity, "The LDAP server has no entry " + name + " that matches Firn's settings.");
}

Error unusable(const std::string& dn, const std::string& why) {
  return client_error(Errc::limit_exceeded, "Firn cannot use the LDAP entry " + dn + ": " + why + ".");
}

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

}  // namespace

/// The attributes are those of the assertions, and then kIdAttributes.
Search Searches::user_search(std::string base, std::string_view login_pattern) const {
  Search search{.base = std::move(base), .filter = fill_filter(options_.user_filter, login_pattern, {})};
  for (const LoginAssertion& assertion : assertions_) search.attributes.push_back(assertion.attribute);
  for (const std::string_view attribute : kIdAttributes) search.attributes.emplace_back(attribute);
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

Result<> Searches::check_readable(const std::string& base) {
  const auto found = connection_.search({.base = base});
  if (found && !found->empty()) return {};
  return unavailable(found ? "the search account cannot read " + base : found.error().detail);
}

/// LDAP ignores case and some spaces, so the name as typed would let a user choose the value of ${ldap:username}.
std::string Searches::login_in(const Entry& user) const {
  std::vector<std::string> logins;
  for (std::size_t i = 0; i < assertions_.size() && logins.empty(); ++i)
    logins = logins_in(user.values[i], assertions_[i]);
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
Result<std::vector<std::string>> Searches::groups_of(const Entry& user, const std::string& login) {
  for (const std::string& base : options_.group_bases) TRY(check_readable(base));
  const Search search{.base = {},
                      .filter = fill_filter(options_.group_filter, filter_value(login), filter_value(user.dn)),
                      .entries_max = kGroupsOfUserMax};
  const auto found = search_bases(search, options_.group_bases);
  if (found.code() == Errc::limit_exceeded) return unusable(user.dn, "it is in too many groups");
  if (!found) return found.error();
  std::vector<std::string> groups;
  std::size_t bytes = 0;
  for (const Entry& group : *found) {
    // No policy can be attached to a group whose name is not valid.
    std::string dn = normal_dn(group.dn).value_or("");
    if (identity::is_valid_ldap_name(dn)) bytes += groups.emplace_back(std::move(dn)).size();
  }
  if (bytes > kGroupBytesMax || std::cmp_greater(groups.size(), kGroupsOfUserMax)) {
    return unusable(user.dn, "it is in too many groups");
  }
  std::ranges::sort(groups);
  return groups;
}

Result<Person> Searches::describe(const Entry& user) {
  Person person;
  person.dn = normal_dn(user.dn).value_or("");
  if (!identity::is_valid_ldap_name(person.dn)) return unusable(user.dn, "its DN is too long or is not text");
  TRY_LET(person.login, login_of(user));
  TRY_LET(person.groups, groups_of(user, person.login));
  for (const auto& ids : std::span(user.values).subspan(assertions_.size())) {
    if (!ids.empty() && person.id.empty()) person.id = to_hex(ids.front().substr(0, kIdBytesMax));
  }
  return person;
}

Result<Person> Searches::authenticate(const std::string& login, const std::string& password) {
  TRY_LET(const Entry user, entry_of_login(login));
  Result<Person> person = describe(user);
  // Whoever lacks the password learns nothing about the entry.
  TRY(connection_.bind(user.dn, password));
  return person;
}

Result<Person> Searches::find_user(const std::string& login_or_dn) {
  const std::optional<std::string> dn = normal_dn(login_or_dn);
  TRY_LET(const Entry user, dn ? entry_at(user_search(*dn, "*"), options_.user_bases) : entry_of_login(login_or_dn));
  return describe(user);
}

Result<std::string> Searches::find_group(const std::string& dn) {
  const std::optional<std::string> asked = normal_dn(dn);
  if (!asked) return client_error(Errc::no_such_entity, "Name an LDAP group by its DN, such as cn=data,dc=example.");
  TRY_LET(const Entry group, entry_at({.base = *asked}, options_.group_bases));
  return normal_dn(group.dn).value_or(*asked);
}

}  // namespace firn::ldap
