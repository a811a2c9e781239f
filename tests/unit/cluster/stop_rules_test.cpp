#include "firn/cluster/health/stop_rules.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <random>

#include "growing_cluster.h"

namespace firn::server {
namespace {
namespace stop_rules_test {

using ::testing::HasSubstr;

NodeSet numbered(std::initializer_list<std::uint32_t> numbers) {
  NodeSet set;
  for (const auto number : numbers) set.insert(NodeId{number});
  return set;
}

/// The first `voters` nodes vote.
StopCheck::State state_of(std::uint32_t nodes, std::uint32_t voters, NodeSet down = {}) {
  std::vector<metadata::Node::Member> members;
  for (std::uint32_t node = 1; node <= nodes; ++node) members.push_back({NodeId{node}, node <= voters});
  return {cluster_of(nodes, 2), kLevelOfNarrowSets, {members}, std::move(down)};
}

std::string first_read_loss(const StopCheck::State& state, std::uint32_t node) {
  const StopCheck check(state, numbered({node}));
  for (const auto& set : state.map.sets) {
    if (std::string loss = check.check_reads(set.id, 0).reason(); !loss.empty()) return loss;
  }
  return {};
}

TEST(StopCheck, LetsAnyNodeOfAHealthyClusterStop) {
  for (const std::uint32_t nodes : {3U, 4U, 6U}) {
    const auto state = state_of(nodes, nodes < 5 ? 3 : 5);
    for (std::uint32_t node = 1; node <= nodes; ++node) {
      EXPECT_EQ(first_read_loss(state, node), "");
      EXPECT_EQ(StopCheck(state, numbered({node})).check_quorum().reason(), "");
    }
  }
}

TEST(StopCheck, NamesTheDrivesThatMakeANodeNeeded) {
  EXPECT_THAT(first_read_loss(state_of(4, 3, numbered({2})), 4), HasSubstr("of node 2"));
  auto state = state_of(4, 3);
  state.map.drives[0].out = true;
  EXPECT_THAT(first_read_loss(state, 4), HasSubstr("offline on drive 1 of node 1"));
  EXPECT_EQ(first_read_loss(state, 1), "");
}

TEST(StopCheck, KeepsAMajorityOfVoters) {
  EXPECT_THAT(StopCheck(state_of(4, 2), numbered({1})).check_quorum().reason(), HasSubstr("majority"));
  EXPECT_EQ(StopCheck(state_of(4, 2), numbered({4})).check_quorum().reason(), "");
  EXPECT_THAT(StopCheck(state_of(7, 5, numbered({1, 2})), numbered({3})).check_quorum().reason(),
              HasSubstr("majority"));
}

TEST(StopCheck, KeepsWritesPossibleWhereTheHealthyClusterWould) {
  auto four = state_of(4, 3, numbered({4})), three = state_of(3, 3);
  four.feature_level = three.feature_level = 2;
  EXPECT_THAT(StopCheck(four, numbered({1})).check_quorum().reason(), HasSubstr("writes"));
  EXPECT_EQ(StopCheck(three, numbered({1})).check_quorum().reason(), "");
}

TEST(StopCheck, CountsNoFullDriveAsWritable) {
  auto three = state_of(3, 3), four = state_of(4, 3);
  three.full = four.full = {DriveIndex{0}, DriveIndex{1}};
  EXPECT_THAT(StopCheck(three, numbered({2})).check_quorum().reason(), HasSubstr("node 1 has a full drive"));
  EXPECT_EQ(StopCheck(three, numbered({1})).check_quorum().reason(), "");
  EXPECT_EQ(StopCheck(four, numbered({2})).check_quorum().reason(), "");
  for (const auto& drive : three.map.drives) three.full.insert(drive.index);
  EXPECT_EQ(StopCheck(three, numbered({2})).check_quorum().reason(), "") << "writes fail already";
}

TEST(StopCheck, WaitsForNoRepairThatCannotHappen) {
  auto state = state_of(6, 5);
  const metadata::SetRecord set = state.map.sets.front();
  state.map.drives[set.members[0].value].out = true;
  const StopCheck check(state, numbered({1, 2, 3, 4, 5, 6}));
  EXPECT_THAT(check.check_repair(set.id, 0b10).reason(), HasSubstr("repair is rebuilding"));
  EXPECT_EQ(check.check_repair(set.id, 0b01).reason(), "") << "its drive is out";
  EXPECT_EQ(check.check_repair(set.id, 0b1110).reason(), "") << "it is lost";
  EXPECT_EQ(check.check_reads(set.id, 0b1110).reason(), "");
}

TEST(StopCheck, RejectsExactlyTheStopsThatMakeAnExtentUnreadable) {
  std::mt19937 random(1);
  int rejected = 0;
  for (int round = 0; round < 300; ++round) {
    const auto nodes = static_cast<std::uint32_t>(3 + random() % 5);
    auto state = state_of(nodes, 3);
    for (auto& drive : state.map.drives) drive.out = random() % 8 == 0;
    const NodeId node{static_cast<std::uint32_t>(1 + random() % nodes)};
    const StopCheck check(state, {node});
    for (const auto& set : state.map.sets) {
      const auto missing = static_cast<erasure::ShardMask>(random() & random() & random() & 63);
      int usable = 0, usable_after = 0;
      for (std::size_t shard = 0; shard < set.members.size(); ++shard) {
        if ((missing >> shard & 1U) != 0 || !is_in(state.map, set.members[shard])) continue;
        ++usable;
        usable_after += owner_of(state.map, set.members[shard]) != node ? 1 : 0;
      }
      const bool is_rejected = !check.check_reads(set.id, missing).is_allowed();
      ASSERT_EQ(is_rejected, usable >= kShape.data && usable_after < kShape.data);
      rejected += is_rejected ? 1 : 0;
    }
  }
  EXPECT_GT(rejected, 1000);
}

Heartbeats peers_of(std::uint32_t own, const std::vector<Result<Hello>>& all) {
  Heartbeats heartbeats;
  for (std::uint32_t node = 1; node <= all.size(); ++node) {
    if (node != own) heartbeats.emplace(NodeId{node}, all[node - 1]);
  }
  return heartbeats;
}

std::vector<std::uint32_t> holders(const std::vector<Result<Hello>>& all) {
  std::vector<std::uint32_t> nodes;
  for (std::uint32_t node = 1; node <= all.size(); ++node) {
    const bool wants = all[node - 1] && all[node - 1]->unsettled;
    if (wants && may_hold_rollout(NodeId{node}, peers_of(node, all))) nodes.push_back(node);
  }
  return nodes;
}

TEST(Rollout, IsHeldByAtMostHalfOfTheServingNodes) {
  const Hello settled{.state = NodeState::serving}, unsettled{.state = NodeState::serving, .unsettled = true};
  const Hello waiting{.state = NodeState::awaiting_turn};
  const Result<Hello> dead = Errc::request_timeout;
  EXPECT_THAT(holders({unsettled, settled, settled, settled}), ::testing::ElementsAre(1));
  EXPECT_THAT(holders({unsettled, unsettled, unsettled, unsettled}), ::testing::ElementsAre(3, 4));
  EXPECT_THAT(holders({unsettled, unsettled, unsettled, dead}), ::testing::ElementsAre(3));
  EXPECT_THAT(holders({unsettled, waiting, waiting, waiting}), ::testing::IsEmpty());
  EXPECT_THAT(holders({unsettled, dead, dead, dead}), ::testing::ElementsAre(1));
}

TEST(Turns, AreNotTakenWhenNoNodeStays) {
  const Hello waiting{.state = NodeState::awaiting_turn}, closing{.state = NodeState::closing};
  EXPECT_TRUE(all_others_stop(peers_of(1, {waiting, waiting, closing, Errc::request_timeout})));
  EXPECT_FALSE(all_others_stop(peers_of(1, {waiting, waiting, closing, Hello{.state = NodeState::serving}})));
}

TEST(Turns, TravelInTheHeartbeat) {
  const Hello read = decode_hello(encode(Hello{.state = NodeState::awaiting_turn, .unsettled = true})).value();
  EXPECT_TRUE(read.state == NodeState::awaiting_turn && read.unsettled);
  EXPECT_THAT(encode(Hello{}), ::testing::Not(::testing::AnyOf(HasSubstr("waiting"), HasSubstr("unsettled"))));
}

}  // namespace stop_rules_test
}  // namespace
}  // namespace firn::server
