#include "group_members.h"

#include <algorithm>
#include <utility>

#include "firn/base/log.h"
#include "firn/cluster/rebalance/voters.h"
#include "firn/placement/map_lookup.h"

namespace firn::server {

using MemberChange = metadata::Node::MemberChange;

boost::asio::awaitable<void> GroupMembers::poll() {
  for (auto* const group : node_.metadata_node.groups()) {
    if (!group->is_leader()) continue;
    const auto removed = co_await remove_retired(*group);
    if (!removed) log::warn("cannot remove a retired node from a metadata group yet: {}", removed.error().detail);
    const auto spread = co_await spread_voters(*group);
    if (!spread) log::warn("cannot spread the metadata voters over the zones yet: {}", spread.error().detail);
  }
  const auto moved = co_await spread_leaders();
  if (!moved) log::warn("cannot transfer the leadership of a metadata group: {}", moved.error().detail);
}

/// A retired voter is replaced before it is removed.
Task<> GroupMembers::remove_retired(metadata::Node& group) {
  const Roster& roster = node_.cluster->roster();
  const auto members = group.members();
  for (const auto& member : members) {
    if (!roster.retired(member.node) || member.node == node_.cluster->own()) continue;
    const auto successor = std::ranges::find_if(members, [&roster](const auto& other) {
      return !other.voter && other.recently_heard && !roster.retired(other.node);
    });
    if (member.voter && successor != members.end()) {
      CO_TRY(co_await group.change_members(MemberChange::make_voter, successor->node));
    }
    CO_TRY(co_await group.change_members(MemberChange::remove, member.node));
    log::info("node {} removed from a metadata group", member.node.value);
  }
  co_return Unit{};
}

Task<> GroupMembers::spread_voters(metadata::Node& group) {
  const auto zone = [this](NodeId node) { return zone_of(node_.keeper.current(), node); };
  const auto exchange = next_voter_exchange(group.members(), node_.cluster->own(), zone);
  if (!exchange) co_return Unit{};
  log::info("node {} replaces node {} as a metadata voter, to tolerate the loss of any zone", exchange->begins.value,
            exchange->ends.value);
  CO_TRY(co_await group.change_members(MemberChange::make_voter, exchange->begins));
  co_return co_await group.change_members(MemberChange::make_learner, exchange->ends);
}

/// All nodes compute the same transfer; only that group's leader acts on it.
Task<> GroupMembers::spread_leaders() {
  const auto groups = node_.metadata_node.groups();
  if (groups.size() == 1) co_return Unit{};
  std::vector<GroupLeadership> leaderships;
  for (const auto* const group : groups) leaderships.push_back(leadership_of(*group));
  const bool steady = !node_.state.departing() && all_nodes_stay(node_.keeper.current());
  const auto next = leader_spread_.look(std::move(leaderships), steady, std::chrono::steady_clock::now());
  if (!next || next->from != node_.cluster->own()) co_return Unit{};
  metadata::Node& group = *groups[next->group];
  if (!follows_closely(group.members(), next->to)) co_return Unit{};
  log::info("transferring the leadership of metadata group {} to node {}, which leads fewer groups", next->group,
            next->to.value);
  co_return co_await group.transfer_leadership(next->to);
}

}  // namespace firn::server
