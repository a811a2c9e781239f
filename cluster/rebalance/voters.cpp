#include "firn/cluster/rebalance/voters.h"

#include <algorithm>
#include <map>

namespace firn::server {

std::optional<VoterExchange> next_voter_exchange(const std::vector<metadata::Node::Member>& members, NodeId leader,
                                                 const std::function<std::string(NodeId)>& zone_of) {
  std::map<std::string, std::size_t> voters;
  std::size_t all = 0;
  for (const auto& member : members) {
    const std::string zone = zone_of(member.node);
    if (zone.empty()) return std::nullopt;
    voters[zone] += member.voter ? 1 : 0;
    all += member.voter ? 1 : 0;
  }
  if (voters.empty()) return std::nullopt;
  const auto fullest = std::ranges::max_element(voters, {}, [](const auto& each) { return each.second; });
  const std::size_t majority = all / 2 + 1;
  if (all - fullest->second >= majority) return std::nullopt;

  const auto ends = std::ranges::find_if(members, [&](const auto& member) {
    return member.voter && member.node != leader && zone_of(member.node) == fullest->first;
  });
  const metadata::Node::Member* begins = nullptr;
  for (const auto& member : members) {
    if (member.voter || !member.recently_heard) continue;
    if (begins == nullptr || voters[zone_of(member.node)] < voters[zone_of(begins->node)]) begins = &member;
  }
  // With a difference of one, the zones would only swap counts.
  const bool better = begins != nullptr && voters[zone_of(begins->node)] + 2 <= fullest->second;
  if (!better || ends == members.end()) return std::nullopt;
  return VoterExchange{begins->node, ends->node};
}

}  // namespace firn::server
