#include "firn/cluster/rebalance/leaders.h"

#include <algorithm>
#include <deque>
#include <map>
#include <utility>

#include "firn/placement/map_lookup.h"

namespace firn::server {
namespace {

/// In log entries. Proposals wait until the new leader has caught up.
constexpr std::uint64_t kCloseEntries = 1'000;

using Groups = std::vector<GroupLeadership>;
/// How many groups each node leads.
using Load = std::map<NodeId, std::size_t>;

Load load_of(const Groups& groups) {
  Load load;
  for (const GroupLeadership& group : groups) {
    ++load[group.leader];
    for (const NodeId voter : group.voters) load[voter];
  }
  return load;
}

struct Path {
  std::size_t steps = 0;
  HandOver last;
};

/// The shortest path from `begin` to a node that is leader of at least two groups fewer. Each node on the path
/// transfers one group to the next, so only the ends change their load.
std::optional<Path> find_path(const Groups& groups, const Load& load, NodeId begin) {
  std::map<NodeId, std::size_t> steps{{begin, 0}};
  std::deque<NodeId> reached{begin};
  for (; !reached.empty(); reached.pop_front()) {
    const NodeId from = reached.front();
    for (std::size_t group = groups.size(); group-- > 0;) {
      if (groups[group].leader != from) continue;
      std::vector<NodeId> voters = groups[group].voters;  // The least loaded come first.
      std::ranges::stable_sort(voters, {}, [&load](NodeId voter) { return load.at(voter); });
      for (const NodeId to : voters) {
        if (!steps.try_emplace(to, steps.at(from) + 1).second) continue;
        if (load.at(to) + 2 <= load.at(begin)) return Path{steps.at(to), {group, from, to}};
        reached.push_back(to);
      }
    }
  }
  return std::nullopt;
}

}  // namespace

/// Where no such path is left, the leaders are spread as evenly as they can be (an optimal semi-matching). The last
/// step of the shortest is taken first: either the numbers are more even then, or the path that is left is shorter.
std::optional<HandOver> next_hand_over(const std::vector<GroupLeadership>& groups) {
  const Load load = load_of(groups);
  std::optional<Path> shortest;
  for (const auto& [node, led] : load) {
    if (led < 2) continue;
    const std::optional<Path> path = find_path(groups, load, node);
    if (path && (!shortest || path->steps < shortest->steps)) shortest = path;
  }
  return shortest ? std::optional(shortest->last) : std::nullopt;
}

GroupLeadership leadership_of(const metadata::Node& group) {
  GroupLeadership leadership{.leader = group.leader(), .voters = {}};
  for (const auto& member : group.members()) {
    if (member.voter) leadership.voters.push_back(member.node);
  }
  std::ranges::sort(leadership.voters);  // All nodes must reach the same result.
  return leadership;
}

bool follows_closely(const std::vector<metadata::Node::Member>& members, NodeId node) {
  std::uint64_t last = 0;
  for (const auto& member : members) last = std::max(last, member.last_index);
  return std::ranges::any_of(members, [&](const auto& member) {
    return member.node == node && member.voter && member.recently_heard && member.last_index + kCloseEntries >= last;
  });
}

bool all_nodes_stay(const metadata::MapRecord& map) {
  std::map<NodeId, bool> stays;
  for (const auto& drive : map.drives) stays[node_of(drive.domain)] |= !drive.out && !drive.closing && !drive.leaving;
  return std::ranges::all_of(stays, [](const auto& each) { return each.second; });
}

std::optional<HandOver> LeaderSpread::look(std::vector<GroupLeadership> groups, bool steady, Time now) {
  const bool led = std::ranges::none_of(groups, [](const GroupLeadership& group) { return group.leader.value == 0; });
  if (!since_ || groups != seen_) since_ = now;
  seen_ = std::move(groups);
  if (!steady || !led) since_.reset();
  if (!since_ || now - *since_ < kSteadyTime) return std::nullopt;
  const std::optional<HandOver> next = next_hand_over(seen_);
  if (next) since_ = now;  // A failed transfer is not retried immediately.
  return next;
}

}  // namespace firn::server
