#include <gtest/gtest.h>

#include <algorithm>
#include <chrono>
#include <cstdint>
#include <thread>

#include "test_cluster.h"

namespace firn::metadata {
namespace {

using namespace std::chrono_literals;

/// Three voters and a learner. A resting follower waits 8 s for a heartbeat, and a request waits 5 s for a leader.
class RestingGroup : public ::testing::Test {
 protected:
  static constexpr std::uint32_t kLearner = 4;

  void SetUp() override {
    cluster.options.tick = 100ms;
    cluster.options.heartbeat_ticks = 1;
    cluster.options.election_ticks = 8;
    cluster.options.patience = 5s;
    cluster.begin(3);
    ASSERT_TRUE(cluster.join(kLearner));
    ASSERT_TRUE(cluster.wait_until([this] { return cluster.node(kLearner).leader().value != 0; }));
    ASSERT_TRUE(cluster.wait_until([this] { return is_silent(); })) << "the leader keeps sending heartbeats";
  }

  /// An awake leader sends 15 heartbeats meanwhile.
  bool is_silent() {
    leader = cluster.leader();
    const std::uint64_t before = cluster.network().sent_by(NodeId{leader});
    std::this_thread::sleep_for(500ms);
    return cluster.network().sent_by(NodeId{leader}) == before;
  }
  Result<> read_at(std::uint32_t node) { return cluster.run(cluster.client(node).barrier()); }
  bool has_other_leader(std::uint32_t node) {
    const std::uint32_t found = cluster.node(node).leader().value;
    return found != 0 && found != leader;
  }

  TestCluster cluster{4};
  std::uint32_t leader = 0;
};

TEST_F(RestingGroup, AReadAtALearnerMakesTheVotersReplaceASilentLeader) {
  cluster.network().cut_off(NodeId{leader}, 4);
  EXPECT_TRUE(read_at(kLearner));
  EXPECT_TRUE(has_other_leader(kLearner));
}

TEST_F(RestingGroup, AWriteAtAFollowerMakesTheVotersReplaceASilentLeader) {
  cluster.network().cut_off(NodeId{leader}, 4);
  EXPECT_TRUE(cluster.run(cluster.client(1 + leader % 3).create_bucket("lake", "")));
}

TEST_F(RestingGroup, ASilentLeaderIsReplacedAndStepsDownWithoutAnyRequest) {
  cluster.network().cut_off(NodeId{leader}, 4);
  EXPECT_TRUE(cluster.wait_until([this] { return has_other_leader(kLearner) && !cluster.node(leader).is_leader(); }));
}

TEST_F(RestingGroup, AFollowerThatCannotReachTheLeaderDoesNotDeposeIt) {
  const std::uint32_t follower = 1 + leader % 3;
  cluster.network().cut(NodeId{leader}, NodeId{follower});
  EXPECT_FALSE(read_at(follower));
  EXPECT_TRUE(cluster.node(leader).is_leader());
  EXPECT_TRUE(read_at(kLearner));
}

TEST_F(RestingGroup, EveryMemberAppliesAWriteWithoutBeingAsked) {
  ASSERT_TRUE(cluster.run(cluster.client(leader).create_bucket("lake", "")));
  ASSERT_TRUE(cluster.wait_until([this] { return is_silent(); }));
  for (std::uint32_t node = 1; node <= 4; ++node) {
    EXPECT_EQ(cluster.node(node).status().applied_index, cluster.node(leader).status().applied_index) << node;
  }
}

class RestingGroups : public RestingGroup {
 protected:
  RestingGroups() { cluster.options.groups = 4; }
};

TEST_F(RestingGroups, AReadInOneGroupMakesAllReplaceASilentLeader) {
  const auto hands_over = [this](Node* group) { return cluster.run(group->transfer_leadership(NodeId{leader})); };
  const auto is_led_by_it = [this](const Node* group) { return group->leader().value == leader; };
  ASSERT_TRUE(cluster.wait_until([&] {
    for (std::uint32_t node = 1; node <= 3; ++node) std::ranges::for_each(cluster.node(node).groups(), hands_over);
    return is_silent() && std::ranges::all_of(cluster.node(kLearner).groups(), is_led_by_it);
  }));
  cluster.network().cut_off(NodeId{leader}, 4);
  EXPECT_TRUE(read_at(kLearner));
  // The other groups' timeouts began with this one's, and are at most twice as long.
  std::this_thread::sleep_for(2s);
  for (std::uint32_t node = 1; node <= 3; ++node) {
    EXPECT_TRUE(node == leader || std::ranges::none_of(cluster.node(node).groups(), is_led_by_it)) << node;
  }
}

}  // namespace
}  // namespace firn::metadata
