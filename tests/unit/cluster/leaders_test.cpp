#include "firn/cluster/rebalance/leaders.h"

#include <gtest/gtest.h>

#include <algorithm>
#include <map>
#include <random>

#include "firn/placement/map_lookup.h"

namespace firn::server {
namespace {

using Groups = std::vector<GroupLeadership>;

GroupLeadership group(std::uint32_t leader, const std::vector<std::uint32_t>& voters) {
  GroupLeadership made{.leader = NodeId{leader}, .voters = {}};
  for (const std::uint32_t voter : voters) made.voters.push_back(NodeId{voter});
  return made;
}

/// Hands over until there is nothing more to do; how often that was.
int settle(Groups& groups) {
  int steps = 0;
  for (auto next = next_hand_over(groups); next; next = next_hand_over(groups)) {
    EXPECT_EQ(groups[next->group].leader, next->from);
    EXPECT_EQ(std::ranges::count(groups[next->group].voters, next->to), 1) << "only a voter can lead";
    groups[next->group].leader = next->to;
    if (++steps > 1'000) break;
  }
  return steps;
}

/// The sum of squares is least where the numbers are as even as they can be.
std::size_t unevenness(const Groups& groups) {
  std::map<NodeId, std::size_t> led;
  for (const GroupLeadership& each : groups) ++led[each.leader];
  std::size_t sum = 0;
  for (const auto& [node, count] : led) sum += count * count;
  return sum;
}

std::size_t least_unevenness(Groups& groups, std::size_t from = 0) {
  if (from == groups.size()) return unevenness(groups);
  std::size_t least = groups.size() * groups.size();
  for (const NodeId voter : groups[from].voters) {
    groups[from].leader = voter;
    least = std::min(least, least_unevenness(groups, from + 1));
  }
  return least;
}

TEST(Leaders, AreSpreadOverThoseWhoVote) {
  Groups groups(4, group(1, {1, 2, 3}));
  EXPECT_EQ(settle(groups), 2);
  EXPECT_EQ(unevenness(groups), 2u * 2 + 1 + 1);
  EXPECT_EQ(groups[0].leader, NodeId{1}) << "who leads the cluster goes on";
}

TEST(Leaders, StayWhereNoneLeadsTwoMoreThanAnother) {
  EXPECT_FALSE(next_hand_over({group(1, {1, 2, 3})}));
  EXPECT_FALSE(next_hand_over({group(1, {1, 2, 3}), group(2, {1, 2, 3})}));
  EXPECT_FALSE(next_hand_over({group(1, {1, 2}), group(1, {1, 2}), group(2, {1, 2})}));
  EXPECT_FALSE(next_hand_over({}));
}

TEST(Leaders, ReachANodeThatOnlyAnothersGroupKnows) {
  Groups groups{group(1, {1, 2}), group(1, {1, 2}), group(2, {2, 3})};
  EXPECT_EQ(next_hand_over(groups), (HandOver{2, NodeId{2}, NodeId{3}}));
  EXPECT_EQ(settle(groups), 2);
  EXPECT_EQ(unevenness(groups), 3u);
}

TEST(Leaders, AreAsEvenAsTheirVotersAllowFromWhereverTheyBegin) {
  std::mt19937 random(1);
  for (int round = 0; round < 300; ++round) {
    Groups groups(1 + random() % 6);
    for (GroupLeadership& each : groups) {
      std::vector<std::uint32_t> nodes{1, 2, 3, 4, 5, 6};
      std::ranges::shuffle(nodes, random);
      nodes.resize(1 + random() % 3);
      each = group(nodes.front(), nodes);
    }
    EXPECT_LT(settle(groups), 30);
    Groups any = groups;
    EXPECT_EQ(unevenness(groups), least_unevenness(any)) << "round " << round;
  }
}

struct Spread : ::testing::Test {
  static constexpr auto kSteady = LeaderSpread::kSteadyTime;
  const Groups uneven{3, group(1, {1, 2, 3})};
  const LeaderSpread::Time begin{std::chrono::hours(1)};
  LeaderSpread spread;
};

TEST_F(Spread, WaitsUntilNothingHasChangedForAWhile) {
  EXPECT_FALSE(spread.look(uneven, true, begin));
  EXPECT_FALSE(spread.look(uneven, true, begin + kSteady / 2));
  Groups other = uneven;
  other[2].leader = NodeId{2};
  EXPECT_FALSE(spread.look(other, true, begin + kSteady));
  EXPECT_FALSE(spread.look(uneven, true, begin + kSteady + kSteady / 2));
  EXPECT_FALSE(spread.look(uneven, true, begin + kSteady * 2));
  EXPECT_TRUE(spread.look(uneven, true, begin + kSteady * 5 / 2));
}

TEST_F(Spread, TakesOneStepAtATime) {
  EXPECT_FALSE(spread.look(uneven, true, begin));
  EXPECT_TRUE(spread.look(uneven, true, begin + kSteady));
  EXPECT_FALSE(spread.look(uneven, true, begin + kSteady + kSteady / 2)) << "the other has not taken over, or can't";
  EXPECT_TRUE(spread.look(uneven, true, begin + kSteady * 2));
}

TEST_F(Spread, BeginsToWaitWhenTheLastNodeIsBackAndEveryGroupIsLed) {
  EXPECT_FALSE(spread.look(uneven, false, begin));
  EXPECT_FALSE(spread.look(uneven, false, begin + kSteady));
  EXPECT_FALSE(spread.look(uneven, true, begin + kSteady * 2));
  Groups leaderless = uneven;
  leaderless[1].leader = NodeId{};
  EXPECT_FALSE(spread.look(leaderless, true, begin + kSteady * 3));
  EXPECT_FALSE(spread.look(leaderless, true, begin + kSteady * 4));
  EXPECT_FALSE(spread.look(uneven, true, begin + kSteady * 5));
  EXPECT_TRUE(spread.look(uneven, true, begin + kSteady * 6));
}

TEST(FollowsClosely, WhoVotesIsHeardAndHasNearlyAll) {
  using Member = metadata::Node::Member;
  const Member leader{.node = NodeId{1}, .voter = true, .recently_heard = true, .last_index = 5'000};
  const Member close{.node = NodeId{2}, .voter = true, .recently_heard = true, .last_index = 4'990};
  Member silent = close, learner = close, far = close;
  silent.recently_heard = false;
  learner.voter = false;
  far.last_index = 10;
  EXPECT_TRUE(follows_closely({leader, close}, NodeId{2}));
  EXPECT_FALSE(follows_closely({leader, close}, NodeId{3}));
  for (const Member& other : {silent, learner, far}) EXPECT_FALSE(follows_closely({leader, other}, NodeId{2}));
}

TEST(AllNodesStay, UnlessOneIsAwayStopsOrIsDrained) {
  metadata::MapRecord map;
  for (std::uint16_t i = 0; i < 4; ++i) {
    map.drives.push_back({.index = DriveIndex{i}, .uuid = {}, .domain = domain_of(NodeId{1U + i / 2})});
  }
  EXPECT_TRUE(all_nodes_stay(map));
  map.drives[0].out = true;
  EXPECT_TRUE(all_nodes_stay(map)) << "a drive failed, its node did not";
  for (const auto gone :
       {&metadata::DriveRecord::out, &metadata::DriveRecord::closing, &metadata::DriveRecord::leaving}) {
    map.drives[1].*gone = true;
    EXPECT_FALSE(all_nodes_stay(map));
    map.drives[1].*gone = false;
  }
}

}  // namespace
}  // namespace firn::server
