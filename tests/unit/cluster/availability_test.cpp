#include "firn/cluster/health/availability.h"

#include <gtest/gtest.h>

#include "firn/cluster/health/rebuild_forecast.h"
#include "growing_cluster.h"

namespace firn::server {
namespace {

using namespace std::chrono_literals;

NodeSet nodes(std::initializer_list<std::uint32_t> numbers) {
  NodeSet set;
  for (const auto number : numbers) set.insert(NodeId{number});
  return set;
}

TEST(Quorum, FollowsFromTheNodesThatAreLeft) {
  struct Case {
    std::uint32_t size;
    NodeSet down;
    bool read, write;
  };
  for (const Case& each :
       {Case{3, nodes({1}), true, false}, Case{4, nodes({1}), true, true}, Case{4, nodes({1, 2}), false, false},
        Case{6, nodes({1, 2}), true, true}, Case{6, nodes({1, 2, 3}), false, true}}) {
    const Map map = without_nodes(cluster_of(each.size, 2), each.down);
    EXPECT_EQ(has_read_quorum(map), each.read) << each.down.size() << " of " << each.size;
    EXPECT_EQ(has_write_quorum(map, 2), each.write) << each.down.size() << " of " << each.size;
    EXPECT_TRUE(has_write_quorum(map, kLevelOfNarrowSets));
  }
}

TEST(Quorum, OfWritesNeedsTwoNodes) {
  EXPECT_FALSE(has_write_quorum(without_nodes(cluster_of(3, 2), nodes({1, 2})), kLevelOfNarrowSets));
}

TEST(Quorum, OfMetadataCountsVotersOnly) {
  const std::vector<metadata::Node::Member> members{
      {NodeId{1}, true}, {NodeId{2}, true}, {NodeId{3}, true}, {NodeId{4}, false}, {NodeId{5}, false}};
  EXPECT_TRUE(has_voter_majority(members, nodes({1, 4, 5})));
  EXPECT_FALSE(has_voter_majority(members, nodes({1, 2})));
}

TEST(NodesDown, IncludeThoseThatStartOrStop) {
  std::map<NodeId, Result<Hello>> heartbeats;
  heartbeats.emplace(NodeId{1}, Hello{.state = NodeState::serving});
  heartbeats.emplace(NodeId{2}, Hello{.state = NodeState::inactive});
  heartbeats.emplace(NodeId{3}, Hello{.state = NodeState::closing});
  heartbeats.emplace(NodeId{4}, Errc::request_timeout);
  EXPECT_EQ(nodes_down(heartbeats), nodes({2, 3, 4}));
}

TEST(HealingDrives, AreThoseOfOtherNodesWithAShardThatRepairCanRebuild) {
  const Map map = cluster_of(6, 1);
  const auto& set = map.sets.front();
  const NodeId own = owner_of(map, set.members[0]);
  const auto healing = [&](std::uint32_t missing) {
    return healing_drives(map, {{.extent = {}, .set = set.id, .missing = missing}}, own);
  };
  EXPECT_EQ(healing(0b000011), std::set{set.members[1]});
  EXPECT_TRUE(healing(0b000001).empty());
  EXPECT_TRUE(healing(0b001110).empty());
}

Map with_drives_out(Map map, std::initializer_list<std::size_t> drives) {
  for (const std::size_t drive : drives) map.drives[drive].out = true;
  return map;
}

TEST(RebuildForecast, GivesTheTimeoutThatApplies) {
  const Map map = cluster_of(6, 2);
  EXPECT_EQ(forecast_rebuild(with_drives_out(map, {0}), {}, {}, {}).after, 30s);
  EXPECT_EQ(forecast_rebuild(with_drives_out(map, {0}), {.node = 5s}, {}, {}).after, 5s);
  EXPECT_EQ(forecast_rebuild(with_drives_out(map, {0, 1}), {}, nodes({1}), {}).after, 10min);
  EXPECT_EQ(forecast_rebuild(with_drives_out(map, {0, 1, 2}), {}, nodes({1}), {}).after, 10min)
      << "the failed drive waits for the node";
}

TEST(RebuildForecast, SaysWhyNoRebuildStarts) {
  EXPECT_EQ(forecast_rebuild(with_drives_out(cluster_of(3, 2), {0, 1}), {}, nodes({1}), {}).blocked_by,
            "too few nodes are left");
  Map map = with_drives_out(cluster_of(6, 1), {0});
  const auto blocker = [&map](std::uint64_t live_bytes) {
    std::map<DriveIndex, std::uint64_t> live;
    for (auto& drive : map.drives) {
      drive.capacity_bytes = 1'000'000;
      if (!drive.out) live[drive.index] = live_bytes;
    }
    return forecast_rebuild(map, {}, nodes({1}), live).blocked_by;
  };
  EXPECT_EQ(blocker(100'000), "");
  EXPECT_EQ(blocker(800'000), "the other drives have too little free space");
}

}  // namespace
}  // namespace firn::server
