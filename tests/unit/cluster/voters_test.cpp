#include "firn/cluster/rebalance/voters.h"

#include <gtest/gtest.h>

#include <algorithm>
#include <map>

namespace firn::server {
namespace {
namespace voters_test {

using Members = std::vector<metadata::Node::Member>;

/// Nodes 1, 2, … stand in the zones that the letters name; those of capital letters vote.
struct Nodes {
  explicit Nodes(const std::string& letters) : zones(letters) {
    for (std::uint32_t i = 0; i < letters.size(); ++i) {
      const bool votes = letters[i] >= 'A' && letters[i] <= 'Z';
      members.push_back({.node = NodeId{i + 1}, .voter = votes, .recently_heard = true});
      if (votes) zones[i] = static_cast<char>(letters[i] - 'A' + 'a');
    }
  }
  std::optional<VoterExchange> next(std::uint32_t leader = 1) const {
    return next_voter_exchange(members, NodeId{leader}, [this](NodeId node) {
      const char zone = zones[node.value - 1];
      return zone == '-' ? std::string() : std::string(1, zone);
    });
  }
  void exchange(const VoterExchange& exchange) {
    members[exchange.begins.value - 1].voter = true;
    members[exchange.ends.value - 1].voter = false;
  }
  Members members;
  std::string zones;
};

TEST(Voters, OfNodesListedZoneByZoneAreSpreadOverThem) {
  Nodes nodes("AAABBbccc");
  const auto first = nodes.next();
  ASSERT_TRUE(first);
  EXPECT_EQ(*first, (VoterExchange{NodeId{7}, NodeId{2}}));
  nodes.exchange(*first);
  EXPECT_FALSE(nodes.next()) << "2|2|1: any zone may go";
}

TEST(Voters, StayWhereAnyZoneMayGo) {
  EXPECT_FALSE(Nodes("AABBCc").next());
  EXPECT_FALSE(Nodes("ABCabc").next());
}

TEST(Voters, StayWhereNoOtherChoiceIsBetter) {
  EXPECT_FALSE(Nodes("AAABBb").next()) << "two zones: one has the majority";
  EXPECT_FALSE(Nodes("AAaa").next()) << "one zone";
  EXPECT_FALSE(Nodes("").next());
}

TEST(Voters, StayUntilAllNodesHaveToldTheirZones) { EXPECT_FALSE(Nodes("AAABBbcc-").next()); }

TEST(Voters, AreNotTakenFromWhoIsSilentNorTakeTheLeadersPlace) {
  Nodes nodes("AAABBbcc");
  nodes.members[6].recently_heard = false;
  EXPECT_EQ(nodes.next(2), (VoterExchange{NodeId{8}, NodeId{1}}));
  nodes.members[7].recently_heard = false;
  EXPECT_FALSE(nodes.next(2)) << "another of b would leave a with as many as b has then";
}

}  // namespace voters_test
}  // namespace
}  // namespace firn::server
