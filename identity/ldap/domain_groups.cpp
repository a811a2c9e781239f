#include "domain_groups.h"

#include <algorithm>
#include <cstdint>
#include <cstring>
#include <utility>

#include "firn/base/ascii.h"
#include "firn/base/numbers.h"
#include "firn/base/try.h"
#include "firn/ldap/names.h"

namespace firn::ldap {
namespace {

constexpr std::string_view kDirectMember = "(member=%d)", kNestedMember = "(member:1.2.840.113556.1.4.1941:=%d)";

Search group_search(std::string base, std::string filter, bool is_subtree) {
  return {std::move(base), is_subtree, std::move(filter), {"objectSid", "memberOf"}, kGroupsOfUserMax};
}

std::string any_sid(const std::set<std::string>& sids) {
  std::string filter = "(|";
  for (const std::string& sid : sids) filter += "(objectSid=" + binary_filter_value(sid) + ')';
  return filter + ')';
}

/// The user's SID, with the group's number in its last four bytes. Empty if either is unreadable.
std::string primary_sid(const Entry& user) {
  std::string sid(user.first("objectSid"));
  const auto number = parse_number<std::uint32_t>(user.first("primaryGroupID"));
  if (!number || sid.size() < sizeof *number) return {};
  std::memcpy(&sid[sid.size() - sizeof *number], &*number, sizeof *number);
  return sid;
}

}  // namespace

Result<> DomainGroups::load(const Search& search) {
  auto found = connection_.search(search);
  if (!found) return found.code() == Errc::no_such_entity ? Result<>() : found.error();
  for (const Entry& group : *found) {
    if (group.first("objectSid").empty()) continue;
    dn_by_sid_[std::string(group.first("objectSid"))] = group.dn;
    by_dn_[group.dn] = group;
  }
  return {};
}

Result<> DomainGroups::load_sids(const std::vector<std::string>& sids, const std::string& domain) {
  std::set<std::string> unknown;
  for (const std::string& sid : sids) {
    if (!dn_by_sid_.contains(sid)) unknown.insert(sid);
  }
  if (!unknown.empty()) TRY(load(group_search(domain, any_sid(unknown), true)));
  for (const std::string& sid : unknown) dn_by_sid_.try_emplace(sid);
  return {};
}

Result<DomainGroups::Ancestors> DomainGroups::ancestors(std::vector<std::string> dns, const std::string& domain) {
  Ancestors found;
  std::set<std::string> seen;
  while (!dns.empty() && std::cmp_less(seen.size(), kGroupsOfUserMax)) {
    const std::string dn = std::move(dns.back());
    dns.pop_back();
    if (dn.empty() || !seen.insert(dn).second) continue;
    if (!by_dn_.contains(dn)) TRY(load(group_search(dn, "(objectClass=*)", false)));
    if (const auto group = by_dn_.find(dn); group != by_dn_.end()) {
      found.sids.emplace(group->second.first("objectSid"));
      std::ranges::copy(group->second.all("memberOf"), std::back_inserter(dns));
    } else if (domain_of(dn) == domain) {
      found.is_complete = false;
    }
  }
  if (!dns.empty()) found.is_complete = false;
  return found;
}

/// An empty memberOf may be hidden, or too long for one response.
Result<std::vector<std::string>> DomainGroups::direct_groups(const Entry& user, const std::string& domain) {
  std::vector<std::string> dns = user.all("memberOf");
  if (!dns.empty()) return dns;
  const std::string filter = fill_filter(kDirectMember, {}, filter_value(user.dn));
  TRY_LET(const std::vector<Entry> groups, connection_.search(group_search(domain, filter, true)));
  for (const Entry& group : groups) dns.push_back(group.dn);
  return dns;
}

Result<GroupFilters> DomainGroups::filters_for(const Entry& user, const std::string& filter) {
  GroupFilters filters{filter};
  const std::string lower = lower_case(filter), domain = domain_of(user.dn);
  const bool is_nested = lower.find(kNestedMember) != std::string::npos;
  const std::string_view assertion = is_nested ? kNestedMember : kDirectMember;
  const std::size_t at = lower.find(assertion);
  const bool is_single = at != std::string::npos && std::ranges::count(filter, '%') == 1;
  if (!is_single || domain.empty() || user.first("objectGUID").empty()) return filters;
  const auto with = [&](const std::set<std::string>& sids) {
    return std::string(filter).replace(at, assertion.size(), sids.empty() ? std::string(kDirectMember) : any_sid(sids));
  };
  // The server computes tokenGroups only in a search for one entry.
  Search search{.base = user.dn, .attributes = {"objectSid", "primaryGroupID"}};
  if (is_nested) search.attributes.insert(search.attributes.end(), {"tokenGroups", "memberOf"});
  TRY_LET(const std::vector<Entry> found, connection_.search(search));
  if (found.empty()) return filters;
  const std::string primary = primary_sid(found.front());
  if (!primary.empty()) filters.primary = with({primary});
  const std::vector<std::string>& token = found.front().all("tokenGroups");
  if (token.empty() || std::cmp_greater(token.size(), kGroupsOfUserMax)) return filters;

  TRY(load_sids(token, domain));
  filters.primary = with({token.begin(), token.end()});
  auto direct = direct_groups(found.front(), domain);
  if (direct.code() == Errc::identity_provider_unavailable) return direct.error();
  if (!direct) return filters;
  TRY_LET(const Ancestors listed, ancestors(*std::move(direct), domain));
  TRY_LET(const Ancestors implied, ancestors({dn_by_sid_[primary]}, domain));
  const auto is_explained = [&](const std::string& sid) {
    return listed.sids.contains(sid) || implied.sids.contains(sid) || dn_by_sid_[sid].empty();
  };
  // Otherwise a link is hidden or has just changed, and only the server can tell the two kinds of groups apart.
  if (!listed.is_complete || !std::ranges::all_of(token, is_explained)) return filters;
  return GroupFilters{with(listed.sids), implied.sids.empty() ? "" : with(implied.sids)};
}

}  // namespace firn::ldap
