#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <algorithm>
#include <map>

#include "firn/placement/map_change.h"

namespace firn::server {
namespace {
namespace cluster_map_change_test {

constexpr erasure::Shape kShape{4, 2};

metadata::MapRecord fresh(std::uint32_t nodes, std::uint16_t drives_each) {
  std::vector<metadata::DriveRecord> drives;
  for (std::uint32_t node = 1; node <= nodes; ++node) {
    for (std::uint16_t i = 0; i < drives_each; ++i) {
      Uuid uuid;
      uuid.bytes.fill(static_cast<std::uint8_t>(drives.size() + 1));
      drives.push_back({DriveIndex{static_cast<std::uint16_t>(drives.size())}, uuid, domain_of(NodeId{node}), false});
    }
  }
  return first_map(Uuid{}, std::move(drives), kShape);
}

metadata::MapRecord changed(metadata::MapRecord map, std::uint32_t node, bool out) {
  MapChange change(map);
  for (const auto& drive : map.drives) {
    if (node_of(drive.domain) != NodeId{node}) continue;
    out ? change.put_out(drive.index) : change.put_in(drive.index);
  }
  return *change.finish();
}
metadata::MapRecord without_node(metadata::MapRecord map, std::uint32_t node) {
  return changed(std::move(map), node, true);
}
metadata::MapRecord with_node(metadata::MapRecord map, std::uint32_t node) {
  return changed(std::move(map), node, false);
}

/// The most shards of any open set on one node, and whether every shard of it is on a drive that is in.
struct Open {
  std::size_t sets = 0;
  int most_on_one_node = 0;
  bool whole = true;
  bool reachable = true;
};
Open open_sets(const metadata::MapRecord& record) {
  Open open;
  const auto map = to_cluster_map(record);
  for (const auto& [id, set] : map.sets) {
    if (!set.open) continue;
    ++open.sets;
    std::map<std::string, int> on_node;
    for (const auto member : set.members) {
      open.most_on_one_node = std::max(open.most_on_one_node, ++on_node[map.drives.at(member).domain]);
      open.whole &= map.is_in(member);
    }
    open.reachable &= write_quorum(map, set).reachable();
  }
  return open;
}

TEST(FirstMapOfACluster, HasManySetsThatBearTheLossOfAnyNode) {
  const auto map = fresh(4, 4);
  EXPECT_EQ(map.version, 1u);
  EXPECT_EQ(map.sets.size(), 64u);
  const auto open = open_sets(map);
  EXPECT_EQ(open.sets, 64u);
  EXPECT_EQ(open.most_on_one_node, 2);
  EXPECT_TRUE(open.reachable);
}

TEST(FirstMapOfACluster, NamesItsNodes) {
  EXPECT_EQ(domain_of(NodeId{3}), "node-3");
  EXPECT_EQ(node_of("node-12"), NodeId{12});
  EXPECT_EQ(node_of("drive-12"), NodeId{0});
}

TEST(ADriveOfACluster, IsAnothersWhereTheMapHasItSo) {
  const auto map = fresh(4, 2);
  EXPECT_TRUE(is_anothers(map, DriveIndex{2}, NodeId{1}));
  EXPECT_FALSE(is_anothers(map, DriveIndex{2}, NodeId{2}));
  EXPECT_FALSE(is_anothers(map, DriveIndex{8}, NodeId{1})) << "it may have been added since";
}

TEST(ClusterMapChange, GoesOnOverThreeNodesWhenAnyOfFourIsAway) {
  for (std::uint32_t node = 1; node <= 4; ++node) {
    const auto map = without_node(fresh(4, 4), node);
    const auto open = open_sets(map);
    EXPECT_GE(open.sets, 8u);
    EXPECT_EQ(open.most_on_one_node, 2);
    EXPECT_TRUE(open.whole && open.reachable);
  }
}

TEST(ClusterMapChange, RefusesWritesWhenTheLossOfOneMoreNodeWouldLoseBytes) {
  EXPECT_EQ(open_sets(without_node(without_node(fresh(4, 4), 1), 2)).sets, 0u);
}

TEST(ClusterMapChange, GoesBackToSetsOverAllNodesWhenTheNodeReturns) {
  const auto before = fresh(4, 4);
  const auto after = with_node(without_node(before, 2), 2);
  for (const auto& set : after.sets) EXPECT_EQ(set.open, set.id.value <= before.sets.size()) << set.id.value;
}

TEST(ClusterMapChange, FormsSetsOnceForANodeThatComesAndGoes) {
  auto map = without_node(fresh(4, 4), 2);
  const auto sets = map.sets.size();
  for (int i = 0; i < 5; ++i) map = without_node(with_node(std::move(map), 2), 2);
  EXPECT_EQ(map.sets.size(), sets);
}

TEST(ClusterMapChange, UsesSetsOfOneDriveFewerWhenADriveIsOut) {
  MapChange change(fresh(4, 4));
  change.put_out(DriveIndex{5});
  const auto map = *change.finish();
  EXPECT_EQ(map.sets.size(), 64u) << "there are enough without it";
  const auto open = open_sets(map);
  EXPECT_GT(open.sets, 32u);
  EXPECT_TRUE(open.whole);
}

TEST(ClusterMapChange, BearsAnyTwoOfSixNodes) {
  const auto map = without_node(without_node(fresh(6, 2), 1), 4);
  const auto open = open_sets(map);
  EXPECT_GT(open.sets, 0u);
  EXPECT_EQ(open.most_on_one_node, 2);
  EXPECT_TRUE(open.whole && open.reachable);
}

TEST(ClusterMapChange, KeepsWritingToSixNodesWithOneAwayAndOwesItsShard) {
  const auto map = without_node(fresh(6, 2), 3);
  EXPECT_EQ(map.sets.size(), 64u);
  const auto open = open_sets(map);
  EXPECT_TRUE(open.reachable);
  EXPECT_FALSE(open.whole) << "five of six shards are safe, and any further node may go";
}

/// Five nodes of which the first is of another size, with sets dealt out by that.
metadata::MapRecord with_another_size(std::uint64_t first, std::uint64_t others) {
  MapChange sizes(fresh(5, 2));
  for (const auto& drive : sizes.map().drives) sizes.set_capacity(drive.index, drive.index.value < 2 ? first : others);
  return first_map(Uuid{}, sizes.finish()->drives, kShape);
}

TEST(ClusterMapChange, WritesToManySetsThoughFewDoWithoutTheNodeThatIsAway) {
  for (std::uint64_t size = 1; size <= 12; ++size) {
    const auto map = with_another_size(size, 6);
    for (std::uint32_t node = 1; node <= 2; ++node) {
      const auto away = without_node(map, node);
      EXPECT_GE(open_sets(away).sets, 8u) << "size " << size << ", node " << node;
      EXPECT_TRUE(open_sets(away).whole && open_sets(away).reachable);
      EXPECT_EQ(without_node(with_node(away, node), node).sets.size(), away.sets.size()) << "formed once";
      for (const auto& set : with_node(away, node).sets) EXPECT_NE(set.open, set.stopgap);
    }
  }
}

/// Nodes 1 and 2 in one zone, 3 and 4 in the next, and so on.
metadata::MapRecord in_pairs(const metadata::MapRecord& map) {
  MapChange change(map);
  for (std::uint32_t node = 1; node <= 6; ++node) {
    change.set_zone(NodeId{node}, std::string(1, static_cast<char>('a' + (node - 1) / 2)));
  }
  return *change.finish();
}

int most_in_a_zone(const metadata::MapRecord& record) {
  int most = 0;
  for (const auto& set : record.sets) {
    std::map<std::string, int> in_zone;
    for (const auto member : set.members) {
      const int shards = ++in_zone[find_drive(record, member)->zone];
      if (set.open) most = std::max(most, shards);
    }
  }
  return most;
}

TEST(ClusterMapChange, GoesOnBearingTheLossOfAZoneWhenANodeIsAway) {
  const auto map = without_node(in_pairs(fresh(6, 2)), 3);
  const auto open = open_sets(map);
  EXPECT_GE(open.sets, 8u);
  EXPECT_TRUE(open.whole && open.reachable);
  EXPECT_EQ(most_in_a_zone(map), 2);
  const auto back = with_node(map, 3);
  for (const auto& set : back.sets) EXPECT_NE(set.open, set.stopgap);
}

TEST(ClusterMapChange, GoesOnBearingTheLossOfANodeWhenAZoneIsAway) {
  const auto map = without_node(without_node(in_pairs(fresh(6, 2)), 3), 4);
  const auto open = open_sets(map);
  EXPECT_GE(open.sets, 8u);
  EXPECT_TRUE(open.whole && open.reachable);
  EXPECT_EQ(open.most_on_one_node, 2);
  EXPECT_EQ(most_in_a_zone(map), 3) << "as even as two zones allow";
  const auto back = with_node(with_node(map, 3), 4);
  for (const auto& set : back.sets) EXPECT_NE(set.open, set.stopgap);
}

/// Six nodes in pairs. The temporary sets from an outage of node 3 have since been spread over all nodes.
metadata::MapRecord after_a_need() {
  const auto map = with_node(without_node(in_pairs(fresh(6, 2)), 3), 3);
  const auto third = drives_of_node(map, NodeId{3});
  MapChange change(map);
  for (const auto& set : map.sets) {
    if (!set.stopgap) continue;
    std::map<std::string, int> on_node;
    for (std::uint8_t shard = 0; shard < set.members.size(); ++shard) {
      if (++on_node[find_drive(map, set.members[shard])->domain] < 2) continue;
      change.begin_move(set.id, shard, third[set.id.value % 2]);
      change.finish_move(set.id, shard, third[set.id.value % 2]);
    }
  }
  return *change.finish();
}

std::size_t moving(const metadata::MapRecord& map) {
  std::size_t moves = 0;
  for (const auto& set : map.sets) {
    moves += static_cast<std::size_t>(std::ranges::count(set.moves, false, &metadata::MoveRecord::done));
  }
  return moves;
}

TEST(ClusterMapChange, HasSetsOfOneNeedServeInTheNext) {
  const auto map = after_a_need();
  for (std::uint32_t node = 1; node <= 6; ++node) {
    const auto away = without_node(map, node);
    EXPECT_EQ(away.sets.size(), map.sets.size());
    EXPECT_GE(open_sets(away).sets, 8u);
    EXPECT_TRUE(open_sets(away).whole && open_sets(away).reachable);
    EXPECT_EQ(most_in_a_zone(away), 2);
    EXPECT_GE(moving(away), 8u);
  }
}

TEST(ClusterMapChange, GivesPlacesBackToANodeThatReturns) {
  const auto map = after_a_need();
  const auto away = without_node(map, 5);
  const auto back = with_node(away, 5);
  EXPECT_EQ(moving(back), moving(away)) << "what was taken for it meanwhile";
  for (std::size_t i = 0; i < map.sets.size(); ++i) EXPECT_EQ(back.sets[i].members, map.sets[i].members);
  const auto again = without_node(back, 5);
  EXPECT_EQ(again.sets.size(), map.sets.size());
  for (std::size_t i = 0; i < map.sets.size(); ++i) {
    EXPECT_EQ(again.sets[i].members, away.sets[i].members) << "the same stand in, though their moves are not finished";
  }
}

TEST(ClusterMapChange, FormsSetsWhereThoseOfANeedBeforeLieOnNodesThatAreAway) {
  const auto back = with_node(without_node(after_a_need(), 5), 5);
  // Shards that are moving from node 6 to node 5 cannot be redirected.
  const auto zone_away = without_node(without_node(back, 5), 6);
  EXPECT_GT(zone_away.sets.size(), back.sets.size());
  EXPECT_GE(open_sets(zone_away).sets, 8u);
  EXPECT_TRUE(open_sets(zone_away).whole && open_sets(zone_away).reachable);
}

TEST(ClusterMapChange, FormsAFewSetsBeyondTheirBoundWhereNoneCanServe) {
  auto map = with_node(without_node(after_a_need(), 5), 5);
  const auto is_between = [&map](const metadata::SetRecord& set) {
    return std::ranges::any_of(set.moves, [&](const auto& move) {
      const auto there = find_drive(map, set.members[move.shard])->domain, here = find_drive(map, move.from)->domain;
      return !move.done && std::minmax(there, here) == std::minmax(domain_of(NodeId{5}), domain_of(NodeId{6}));
    });
  };
  const auto stuck = *std::ranges::find_if(map.sets, is_between);
  std::erase_if(map.sets, [](const auto& set) { return set.stopgap; });
  for (std::size_t i = 0; i < sets_for(map.drives.size()); ++i) {
    map.sets.push_back(stuck);
    map.sets.back().id = SetId{static_cast<std::uint32_t>(1'000 + i)};
  }
  const auto away = without_node(without_node(map, 5), 6);
  EXPECT_EQ(away.sets.size(), map.sets.size() + 8);
  EXPECT_EQ(open_sets(away).sets, 8u);
  EXPECT_TRUE(open_sets(away).whole && open_sets(away).reachable);
}

TEST(ClusterMapChange, CountsWhatLiesOnDrivesThatAreAboutToLeave) {
  auto map = with_node(without_node(fresh(4, 3), 4), 4);
  for (auto& set : map.sets) {
    // Two on the first node, of which one is to leave, two on the second, one each on the others.
    if (set.stopgap)
      set.members = {DriveIndex{0}, DriveIndex{1}, DriveIndex{3}, DriveIndex{4}, DriveIndex{6}, DriveIndex{9}};
  }
  MapChange change(map);
  change.set_leaving(DriveIndex{0}, true);
  const auto away = without_node(*change.finish(), 4);
  for (std::size_t i = 0; i < map.sets.size(); ++i) {
    if (!map.sets[i].stopgap) continue;
    EXPECT_NE(away.sets[i].members.back(), DriveIndex{2}) << "the first node would have three";
  }
}

/// With sets for a node that does not reach others.
std::optional<metadata::MapRecord> provided(const metadata::MapRecord& map, std::vector<std::uint32_t> unreached) {
  std::set<DriveIndex> without;
  for (const auto node : unreached) {
    for (const auto drive : drives_of_node(map, NodeId{node})) without.insert(drive);
  }
  MapChange change(map);
  change.provide_sets(without);
  return change.finish();
}

TEST(ClusterMapChange, ProvidesSetsForANodeThatDoesNotReachAnother) {
  const auto before = fresh(4, 4);
  const auto after = provided(before, {2});
  ASSERT_TRUE(after);
  const auto unreached = drives_of_node(before, NodeId{2});
  for (const auto& set : after->sets) {
    const bool without = std::ranges::find_first_of(set.members, unreached) == set.members.end();
    EXPECT_EQ(without, set.id.value > before.sets.size());
    EXPECT_EQ(set.open, !without) << "the others go on as they did";
  }
  EXPECT_GE(after->sets.size(), before.sets.size() + 8);
  EXPECT_FALSE(provided(*after, {2})) << "there are enough";
  EXPECT_EQ(without_node(*after, 2).sets.size(), after->sets.size()) << "they serve when the node is away, too";
}

TEST(ClusterMapChange, ProvidesSetsForEachOfTwoNodesThatDoNotReachEachOther) {
  const auto need = after_a_need();
  const auto provide = [](const metadata::MapRecord& map) {
    MapChange change(map);
    for (const std::uint32_t node : {1, 4}) {
      const auto drives = drives_of_node(map, NodeId{node});
      change.provide_sets({drives.begin(), drives.end()});
    }
    return change.finish();
  };
  const auto map = provide(need);
  ASSERT_TRUE(map);
  EXPECT_FALSE(provide(*map)) << "what serves one was not taken for the other";
  EXPECT_LE(map->sets.size(), need.sets.size() + 10) << "those of the need before serve one of them";
}

TEST(ClusterMapChange, ProvidesNoSetsWhereThereAreEnoughOrCanBeNone) {
  EXPECT_FALSE(provided(fresh(12, 2), {2}));
  EXPECT_FALSE(provided(fresh(3, 4), {2})) << "two nodes don't bear the loss of one";
}

/// Counts the sets that avoid the node and have at most two shards per zone.
std::ptrdiff_t bear_the_loss_of_a_zone(const metadata::MapRecord& record, std::uint32_t without) {
  const auto unreached = drives_of_node(record, NodeId{without});
  const auto map = to_cluster_map(record);
  return std::ranges::count_if(map.sets, [&](const auto& set) {
    return std::ranges::find_first_of(set.second.members, unreached) == set.second.members.end() &&
           bears_the_loss_of_a_zone(map, set.second);
  });
}

TEST(ClusterMapChange, ProvidesSetsThatBearTheLossOfAZoneWhereTheyCanBe) {
  const auto two_zones = provided(in_pairs(fresh(6, 2)), {3, 4});
  ASSERT_TRUE(two_zones);
  EXPECT_EQ(bear_the_loss_of_a_zone(*two_zones, 3), 0) << "three shards in each of the two zones that are left";
  EXPECT_FALSE(provided(*two_zones, {3, 4})) << "others would be no better";
  const auto three_zones = provided(*two_zones, {3});
  ASSERT_TRUE(three_zones);
  EXPECT_GE(bear_the_loss_of_a_zone(*three_zones, 3), 8);
  EXPECT_FALSE(provided(*three_zones, {3}));
}

metadata::MapRecord with_closing(const metadata::MapRecord& map, std::uint32_t node, bool closing) {
  MapChange change(map);
  for (const auto drive : drives_of_node(map, NodeId{node})) change.set_closing(drive, closing);
  return change.finish().value_or(map);
}

bool takes_extents(const metadata::MapRecord& map, std::uint32_t node) {
  const auto drives = drives_of_node(map, NodeId{node});
  return std::ranges::any_of(map.sets, [&](const auto& set) {
    return set.open && std::ranges::find_first_of(set.members, drives) != set.members.end();
  });
}

TEST(ClusterMapChange, ClosesSetsOfANodeThatIsAboutToStop) {
  const auto map = fresh(4, 2);
  const auto closed = with_closing(map, 3, true);
  EXPECT_EQ(closed.version, map.version + 1);
  EXPECT_FALSE(takes_extents(closed, 3));
  EXPECT_GT(open_sets(closed).sets, 0U);
  EXPECT_TRUE(open_sets(closed).whole);
  EXPECT_EQ(open_sets(closed).most_on_one_node, 2);
  for (std::size_t i = 0; i < map.sets.size(); ++i) {
    EXPECT_EQ(closed.sets[i].epoch, map.sets[i].epoch) << "what is being written goes on";
  }
  EXPECT_EQ(with_closing(closed, 3, true).version, closed.version) << "all is so already";
  EXPECT_TRUE(takes_extents(with_closing(closed, 3, false), 3));
}

TEST(ClusterMapChange, KeepsSetsClosedThroughOtherChanges) {
  auto map = with_closing(fresh(6, 2), 3, true);
  MapChange change(map);
  change.put_out(DriveIndex{0});
  map = *change.finish();
  EXPECT_FALSE(takes_extents(map, 3));
  EXPECT_TRUE(open_sets(map).reachable);
}

TEST(ClusterMapChange, ForgetsThatADriveClosesOnceItIsOut) {
  const auto closed = with_closing(fresh(4, 2), 3, true);
  const auto out = without_node(closed, 3);
  EXPECT_FALSE(takes_extents(out, 3));
  EXPECT_TRUE(takes_extents(with_node(out, 3), 3));
  EXPECT_EQ(with_closing(out, 3, true).version, out.version) << "nothing is to be closed";
}

TEST(ClusterMapChange, ClosesNoSetWhereNothingElseCanBeWritten) {
  EXPECT_TRUE(takes_extents(with_closing(fresh(3, 2), 1, true), 1));
}

}  // namespace cluster_map_change_test
}  // namespace
}  // namespace firn::server
