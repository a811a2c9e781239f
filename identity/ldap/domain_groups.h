#pragma once

#include <map>
#include <set>
#include <string>
#include <vector>

#include "connection.h"

namespace firn::ldap {

inline constexpr int kGroupsOfUserMax = 1000;

/// Group filters for one user.
struct GroupFilters {
  std::string listed;        ///< Matches the same groups as the configured filter.
  std::string primary = {};  ///< Matches the groups of the user's primary group. Empty: there is none.
};

/// Resolves the member assertion of a group filter from Active Directory's tokenGroups. The server takes seconds for
/// the nested form of that assertion, and both forms miss the primary group. The rest of the filter still applies.
///
/// It remembers the groups that it has read, for the few seconds that a connection lasts.
class DomainGroups {
 public:
  explicit DomainGroups(Connection& connection) : connection_(connection) {}

  /// Leaves `filter` unchanged if the entry has no tokenGroups, or the filter no single member assertion.
  Result<GroupFilters> filters_for(const Entry& user, const std::string& filter);

 private:
  struct Ancestors {
    std::set<std::string> sids;
    bool is_complete = true;
  };

  Result<> load(const Search& search);
  Result<> load_sids(const std::vector<std::string>& sids, const std::string& domain);
  /// These groups and all that contain them. That adds the distribution groups, which tokenGroups lacks.
  Result<Ancestors> ancestors(std::vector<std::string> dns, const std::string& domain);
  Result<std::vector<std::string>> direct_groups(const Entry& user, const std::string& domain);

  Connection& connection_;
  std::map<std::string, Entry> by_dn_;
  std::map<std::string, std::string> dn_by_sid_;  // Empty for a SID that has no readable group.
};

}  // namespace firn::ldap
