#include "searches.h"

#include <algorithm>
#include <utility>

#include "firn/base/ascii.h"
#include "firn/base/try.h"
#include "firn/identity/edits.h"
#include "firn/ldap/names.h"

namespace firn::ldap {
namespace {

constexpr int kGroupsOfUserMax = 1000;
/// Their names must fit into the user's record.
constexpr std::size_t kGroupBytesMax = 80 << 10;

Error not_in_ldap(const std::string& name) {
  return client_error(Errc::no_such_entity, "The LDAP server has no entry " + name + " that matches Firn's settings.");
}

Error unusable(const std::string& dn, const std::string& why) {
  return client_error(Errc::limit_exceeded, "Firn cannot use the LDAP entry " + dn + ": " + why + ".");
}

/// LDAP ignores case and some spaces, so the name as typed would let a user choose the value of ${ldap:username}.
std::string login_of(const Entry& user, std::string_view filter) {
  const std::string own = first_value(user.dn);
  const LoginAssertion assertion = login_assertion(filter).value_or(LoginAssertion{});
  std::vector<std::string> logins;
  for (std::string_view value : user.values) {
    if (!starts_with_ignoring_case(value, assertion.before)) continue;
    value.remove_prefix(assertion.before.size());
    const std::size_t end = value.size() - std::min(value.size(), assertion.after.size());
    if (equal_ignoring_case(value.substr(end), assertion.after)) logins.emplace_back(value.substr(0, end));
  }
  return logins.empty() || std::ranges::count(logins, own) != 0 ? own : std::ranges::min(logins);
}

}  // namespace

Search Searches::user_search(std::string base, std::string_view login_pattern) const {
  return {.base = std::move(base),
          .filter = fill_filter(options_.user_filter, login_pattern, {}),
          .attribute = login_assertion(options_.user_filter).value_or(LoginAssertion{}).attribute};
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
  // If the search account has lost its rights, every entry looks removed.
  const auto parent = connection_.search({.base = *base});
  if (parent && !parent->empty()) return not_in_ldap(search.base);
  return unavailable(parent ? "the search account cannot read " + *base : parent.error().detail);
}

Result<Person> Searches::describe(const Entry& user) {
  Person person{.dn = normal_dn(user.dn).value_or(""), .login = login_of(user, options_.user_filter), .groups = {}};
  if (!identity::is_valid_ldap_name(person.dn)) return unusable(user.dn, "its DN is too long or is not text");
  if (!identity::is_valid_name(person.login)) return unusable(user.dn, "its login name is not valid as a user's name");

  const Search search{.base = {},
                      .filter = fill_filter(options_.group_filter, filter_value(person.login), filter_value(user.dn)),
                      .entries_max = kGroupsOfUserMax};
  // A group that is left out might have had a Deny.
  const auto groups = search_bases(search, options_.group_bases);
  if (groups.code() == Errc::limit_exceeded) return unusable(user.dn, "it is in too many groups");
  if (!groups) return groups.error();
  std::size_t bytes = 0;
  for (const Entry& group : *groups) {
    // No policy can be attached to a group whose name is not valid.
    std::string dn = normal_dn(group.dn).value_or("");
    if (identity::is_valid_ldap_name(dn)) bytes += person.groups.emplace_back(std::move(dn)).size();
  }
  if (bytes > kGroupBytesMax || std::cmp_greater(person.groups.size(), kGroupsOfUserMax)) {
    return unusable(user.dn, "it is in too many groups");
  }
  std::ranges::sort(person.groups);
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
