#include "firn/cluster/rebalance/growth.h"

#include <gtest/gtest.h>

#include <algorithm>
#include <cmath>
#include <map>
#include <optional>
#include <random>

#include "firn/placement/map_change.h"
#include "firn/placement/map_lookup.h"
#include "growing_cluster.h"

namespace firn::server {
namespace {

std::size_t undone(const metadata::SetRecord& set) {
  return static_cast<std::size_t>(std::ranges::count(set.moves, false, &metadata::MoveRecord::done));
}

/// Starts the planned moves, then finishes some of the running ones.
Map step(Map map, std::mt19937& random) {
  const auto next = next_growth_step(map);
  map = changed(map, [&](MapChange& change) {
    for (const auto& move : next.begin) change.begin_move(move.set, move.shard, move.to);
    for (const auto& move : next.give_up) change.begin_give_up(move.set, move.shard, move.to);
    for (const auto& move : next.give_up) change.end_give_up(move.set, move.shard, move.to);
    change.add_sets(next.add_sets);
  });
  for (const auto& set : map.sets) {
    EXPECT_LE(undone(set), 1u) << "one shard of a set at a time";
    EXPECT_LE(most_on_a_node(map, set), kShape.parity);
  }
  return changed(map, [&](MapChange& change) {
    for (const auto& set : map.sets) {
      for (const auto& move : set.moves) {
        if (!move.done && random() % 2 == 0) change.finish_move(set.id, move.shard, set.members[move.shard]);
      }
    }
  });
}

bool settled(const Map& map) {
  const auto progress = growth_progress(map);
  const auto next = next_growth_step(map);
  return progress.moving == 0 && progress.waiting == 0 && next.give_up.empty() && next.add_sets == 0;
}

/// Nothing when it does not come to an end.
std::optional<Map> run(Map map, unsigned seed) {
  std::mt19937 random(seed);
  for (int steps = 0; steps < 2'000; ++steps) {
    if (settled(map)) return map;
    map = step(std::move(map), random);
  }
  return std::nullopt;
}

TEST(Growth, AClusterThatIsEvenHasNothingToDo) {
  const auto map = cluster_of(4, 2);
  const auto next = next_growth_step(map);
  EXPECT_TRUE(next.begin.empty() && next.give_up.empty());
  EXPECT_EQ(next.add_sets, 0u);
  EXPECT_TRUE(settled(map));
}

/// A machine by itself, once its drives are a node's.
Map lone_node(std::uint16_t drives) {
  std::vector<Uuid> uuids;
  for (std::uint16_t i = 0; i < drives; ++i) uuids.push_back(uuid_of(DriveIndex{i}));
  auto map = first_map(Uuid{}, uuids, kShape);
  for (auto& drive : map.drives) drive.domain = domain_of(NodeId{1});
  return map;
}

TEST(Growth, MovesNothingToAClosedDriveAndStillRebuildsALostOne) {
  const std::set closed{DriveIndex{6}, DriveIndex{7}};
  Map map = changed(cluster_of(4, 2), [&](MapChange& change) { change.provide_sets(closed); });
  ASSERT_GT(map.sets.size(), cluster_of(4, 2).sets.size());
  EXPECT_EQ(changed(map, [&](MapChange& change) { change.provide_sets(closed); }).version, map.version);
  EXPECT_GT(growth_progress(map).waiting, 0U);
  EXPECT_EQ(growth_progress(map, closed).waiting, 0U);
  map = changed(map, [](MapChange& change) {
    change.put_out(DriveIndex{0});
    change.set_leaving(DriveIndex{0}, true);
  });
  const GrowthStep step = next_growth_step(map, {}, closed);
  EXPECT_FALSE(step.give_up.empty());
  for (const auto& move : step.give_up) EXPECT_FALSE(closed.contains(move.to));
  for (const auto& move : step.begin) EXPECT_FALSE(closed.contains(move.to));
}

TEST(Growth, ALoneNodeWaitsForOthers) {
  EXPECT_TRUE(settled(lone_node(6)));
  EXPECT_EQ(growth_progress(lone_node(6)).sets_on_a_node, 24u);
  EXPECT_EQ(growth_progress(lone_node(9)).sets_on_a_node, 36u);
}

TEST(Growth, AShardUnderWayIsLostWithTheNodeItComesFrom) {
  auto map = with_node(with_node(lone_node(6), 2, 2), 3, 2);
  map = changed(map, [](MapChange& change) {
    for (std::uint8_t shard = 0; shard < 4; ++shard)
      change.begin_move(SetId{1}, shard, DriveIndex{static_cast<std::uint16_t>(6U + shard)});
  });
  const auto before = growth_progress(map).sets_on_a_node;
  map = changed(map, [](MapChange& change) {
    for (std::uint8_t shard = 0; shard < 4; ++shard)
      change.finish_move(SetId{1}, shard, DriveIndex{static_cast<std::uint16_t>(6U + shard)});
  });
  EXPECT_EQ(before, growth_progress(map).sets_on_a_node + 1);
}

TEST(Growth, TheSetsOfALoneNodeAreSpreadWhenOthersHaveJoined) {
  for (const std::uint16_t drives : {6, 9}) {
    auto map = lone_node(drives);
    for (std::uint32_t node = 2; node <= 4; ++node) map = with_node(map, node, 2);
    for (int steps = 0; steps < 2'000 && !settled(map); ++steps) {
      const auto next = next_growth_step(map);
      map = changed(map, [&](MapChange& change) {
        for (const auto& move : next.begin) change.begin_move(move.set, move.shard, move.to);
        change.add_sets(next.add_sets);
      });
      map = changed(map, [&](MapChange& change) {
        for (const auto& move : next.begin) change.finish_move(move.set, move.shard, move.to);
      });
    }
    ASSERT_TRUE(settled(map));
    EXPECT_EQ(growth_progress(map).sets_on_a_node, 0u);
    EXPECT_GE(map.sets.size(), sets_for(map.drives.size()));
    for (const auto& set : map.sets) EXPECT_LE(most_on_a_node(map, set), kShape.parity);
  }
}

TEST(Growth, WaitsWhileANodeIsAboutToStop) {
  const auto grown = with_node(cluster_of(4, 2), 5, 2);
  EXPECT_FALSE(next_growth_step(grown).begin.empty());
  const auto closing = changed(grown, [](MapChange& change) { change.set_closing(DriveIndex{0}, true); });
  EXPECT_TRUE(next_growth_step(closing).begin.empty());
}

TEST(Growth, FourNodesThatBecomeSixEndWithOneShardOfASetOnEach) {
  auto map = with_node(with_node(cluster_of(4, 2), 5, 2), 6, 2);
  EXPECT_EQ(map.drives.back().index, DriveIndex{11});
  EXPECT_GE(growth_progress(map).waiting, 128u);
  const auto grown = run(map, 1);
  ASSERT_TRUE(grown);
  for (const auto& set : grown->sets) {
    EXPECT_EQ(most_on_a_node(*grown, set), 1u);
    EXPECT_TRUE(set.open);
  }
  for (const auto& drive : grown->drives) EXPECT_NEAR(static_cast<double>(places_on(*grown, drive.index)), 32, 1);
}

TEST(NotedCapacity, StaysWhileADriveSaysNearlyTheSame) {
  const std::uint64_t tebibyte = 1ULL << 40;
  const auto noted = noted_capacity(0, 4'000'787'030'016);
  EXPECT_NEAR(static_cast<double>(noted), 4e12, 4e10);
  EXPECT_EQ(noted_capacity(noted, 4'000'752'599'040), noted) << "another make";
  EXPECT_EQ(noted_capacity(noted, 0), noted) << "not said";
  EXPECT_EQ(noted_capacity(tebibyte, tebibyte + tebibyte / 17), tebibyte);
  EXPECT_EQ(noted_capacity(tebibyte, 2 * tebibyte), 2 * tebibyte);
  EXPECT_EQ(noted_capacity(tebibyte, tebibyte / 2), tebibyte / 2);
}

/// The first drive of each node this many times as large as the others.
Map with_sizes(const Map& map, std::uint64_t larger, std::uint16_t drives_each = 2) {
  return changed(map, [&](MapChange& change) {
    for (const auto& drive : map.drives) {
      change.set_capacity(drive.index, (drive.index.value % drives_each == 0 ? larger : 1) << 40);
    }
  });
}

TEST(Growth, DrivesAreAlikeUntilAllHaveToldTheirSize) {
  const auto known = with_sizes(cluster_of(4, 2), 2);
  EXPECT_FALSE(next_growth_step(known).begin.empty());
  const auto one_unknown = changed(known, [](MapChange& change) { change.set_capacity(DriveIndex{7}, 0); });
  EXPECT_TRUE(settled(one_unknown));
  EXPECT_EQ(room_of(one_unknown).capacity_bytes, 0u);
}

TEST(Growth, DrivesOfDifferentSizesBecomeEvenlyFull) {
  const auto grown = run(with_sizes(cluster_of(4, 2), 2), 6);
  ASSERT_TRUE(grown);
  for (const auto& drive : grown->drives) {
    EXPECT_NEAR(static_cast<double>(places_on(*grown, drive.index)), drive.index.value % 2 == 0 ? 64 : 32, 1);
  }
}

TEST(Growth, ADriveThatTookAnothersPlaceIsOfNoKnownSize) {
  const auto map = with_sizes(cluster_of(4, 2), 2);
  const auto replaced = changed(map, [](MapChange& change) { change.replace(DriveIndex{0}, uuid_of(DriveIndex{40})); });
  EXPECT_EQ(replaced.drives.front().capacity_bytes, 0u);
}

/// Nodes of one drive each.
Map nodes_of(const std::vector<std::uint64_t>& tebibytes) {
  const auto count = static_cast<std::uint32_t>(tebibytes.size());
  return changed(cluster_of(count, 1), [&](MapChange& change) {
    for (std::uint16_t i = 0; i < count; ++i) change.set_capacity(DriveIndex{i}, tebibytes[i] << 40);
  });
}

TEST(Growth, LargerNodesCanBeFilledAsFarAsTheSpreadAllows) {
  const auto usable = [](const std::vector<std::uint64_t>& tebibytes) {
    return std::round(static_cast<double>(room_of(nodes_of(tebibytes)).usable_bytes) / (1ULL << 40));
  };
  EXPECT_EQ(room_of(nodes_of({1, 1, 4, 4})).capacity_bytes, 10ULL << 40);
  EXPECT_EQ(usable({2, 2, 2, 2}), 8);
  EXPECT_EQ(usable({2, 2, 4, 4}), 12);
  EXPECT_EQ(usable({2, 2, 8, 8}), 12) << "two shards of each set on each of the larger, and no more";
  EXPECT_EQ(usable({2, 2, 2, 2, 8, 8}), 12) << "one on each of six";
  EXPECT_EQ(usable({2, 2, 2, 2, 2, 2, 8, 8}), 18) << "one of each on the larger, four on the six others";
}

TEST(Growth, SetsAreSpreadOverZonesOnceTheseAreTold) {
  const auto map = in_zones(cluster_of(9, 1), "aaabbbccc");
  EXPECT_GT(growth_progress(map).sets_in_a_zone, 0u);
  const auto spread = run(map, 7);
  ASSERT_TRUE(spread);
  EXPECT_EQ(growth_progress(*spread).sets_in_a_zone, 0u);
  const auto moved = in_zones(*spread, "aabbbbccc");
  const auto again = run(moved, 8);
  ASSERT_TRUE(again);
  EXPECT_EQ(growth_progress(*again).sets_in_a_zone, 0u);
}

TEST(Growth, ANodeThatDoesNotSayWhereItStandsTakesNothingFromThoseThatDo) {
  const auto map = in_zones(cluster_of(6, 1), "aabbcc");
  ASSERT_TRUE(settled(map));
  const auto grown = with_node(map, 7, 1);
  EXPECT_TRUE(settled(grown));
  EXPECT_FALSE(settled(in_zones(grown, "aabbccc")));
}

TEST(Growth, NodesThatHaveNotToldTheirZoneAreNamedWhileTheOthersWaitForThem) {
  using Told = std::map<NodeId, std::string>;
  const auto map = cluster_of(4, 2);
  EXPECT_EQ(nodes_without_zone(map, {}), std::vector<NodeId>{}) << "nobody wants zones";
  const Told two{{NodeId{1}, "a"}, {NodeId{3}, ""}, {NodeId{4}, "b"}};
  EXPECT_EQ(nodes_without_zone(map, two), (std::vector{NodeId{2}, NodeId{3}}));
  const Told all{{NodeId{1}, "a"}, {NodeId{2}, "a"}, {NodeId{3}, "b"}, {NodeId{4}, "b"}};
  EXPECT_EQ(nodes_without_zone(map, all), std::vector<NodeId>{});
  EXPECT_EQ(nodes_without_zone(in_zones(map, "aabb"), two), std::vector<NodeId>{}) << "they count already";
}

TEST(Growth, AClusterThatHasManyDrivesGetsMoreSetsOnceTheOldOnesAreEven) {
  auto map = cluster_of(4, 2);
  for (std::uint32_t node = 5; node <= 12; ++node) map = with_node(map, node, 2);
  const auto grown = run(map, 2);
  ASSERT_TRUE(grown);
  EXPECT_EQ(grown->sets.size(), sets_for(24));
}

TEST(Growth, ADrainedNodeIsEmptyAndMayBeRetiredOnlyThen) {
  const auto map = changed(cluster_of(5, 2), [](MapChange& change) { change.set_node_leaving(NodeId{2}, true); });
  const auto early = changed(map, [](MapChange& change) { change.retire_node(NodeId{2}); });
  EXPECT_EQ(early.drives.size(), 10u);
  const auto drained = run(map, 3);
  ASSERT_TRUE(drained);
  const auto retired = changed(*drained, [](MapChange& change) { change.retire_node(NodeId{2}); });
  EXPECT_EQ(retired.drives.size(), 8u);
  EXPECT_TRUE(retired.nodes.front().retired);
  const auto again = with_node(retired, 2, 2);
  EXPECT_EQ(again.drives.size(), 8u) << "a retired node is not let in";
  const auto next = with_node(retired, 6, 1);
  EXPECT_EQ(next.drives.back().index, DriveIndex{10}) << "numbers are never used again";
}

TEST(Growth, NothingBeginsWhileADriveThatStaysIsOut) {
  const auto map = with_node(cluster_of(4, 2), 5, 2);
  EXPECT_FALSE(next_growth_step(map).begin.empty());
  const auto away = changed(map, [](MapChange& change) { change.put_out(DriveIndex{0}); });
  EXPECT_TRUE(next_growth_step(away).begin.empty());
}

TEST(Growth, ANodeThatIsLostAndDrainedHasItsShardsRebuiltElsewhere) {
  auto map = cluster_of(5, 2);
  map = changed(map, [](MapChange& change) {
    change.put_out(DriveIndex{2});
    change.put_out(DriveIndex{3});
    change.set_node_leaving(NodeId{2}, true);
  });
  EXPECT_TRUE(next_growth_step(map).begin.empty());
  EXPECT_FALSE(next_growth_step(map).give_up.empty());
  const auto drained = run(map, 4);
  ASSERT_TRUE(drained);
  EXPECT_EQ(places_on(*drained, DriveIndex{2}) + places_on(*drained, DriveIndex{3}), 0u);
}

TEST(Growth, AMoveWhoseSourceIsLostForGoodIsGivenUp) {
  auto map = changed(cluster_of(5, 2), [](MapChange& change) { change.set_leaving(DriveIndex{0}, true); });
  const auto begun = next_growth_step(map).begin;
  ASSERT_FALSE(begun.empty());
  map = changed(map, [&](MapChange& change) {
    for (const auto& move : begun) change.begin_move(move.set, move.shard, move.to);
    change.put_out(DriveIndex{0});
  });
  const auto given_up = next_growth_step(map).give_up;
  for (const auto& move : begun) EXPECT_NE(std::ranges::find(given_up, move), given_up.end());
  EXPECT_TRUE(run(map, 5));
}

TEST(Growth, AMoveBetweenTwoNodesThatAreBothLostForGoodIsGivenUp) {
  auto map = changed(cluster_of(6, 2), [](MapChange& change) { change.set_node_leaving(NodeId{1}, true); });
  const auto begun = next_growth_step(map).begin;
  ASSERT_FALSE(begun.empty());
  const auto lost = find_drive(map, begun.front().to)->domain;
  map = changed(map, [&](MapChange& change) {
    change.begin_move(begun.front().set, begun.front().shard, begun.front().to);
    change.set_node_leaving(node_of(lost), true);
    for (const auto& drive : map.drives) {
      if (drive.domain == lost || drive.domain == domain_of(NodeId{1})) change.put_out(drive.index);
    }
  });
  // No move ends meanwhile: this one never does.
  for (auto next = next_growth_step(map).give_up; !next.empty(); next = next_growth_step(map).give_up) {
    map = changed(map, [&](MapChange& change) {
      for (const auto& move : next) change.begin_give_up(move.set, move.shard, move.to);
      for (const auto& move : next) change.end_give_up(move.set, move.shard, move.to);
    });
  }
  for (const auto& drive : map.drives) EXPECT_EQ(places_on(map, drive.index) == 0, drive.out) << drive.index.value;
}

TEST(Growth, NodesThatAreRestartedAgainAndAgainNeedTheSameSets) {
  auto map = in_zones(cluster_of(6, 2), "aabbcc");
  const auto sets = map.sets.size(), drives = map.drives.size();
  for (std::uint32_t node = 1; node <= 6; ++node) {
    const auto own = drives_of_node(map, NodeId{node});
    map =
        changed(map, [&](MapChange& change) { std::ranges::for_each(own, [&](auto each) { change.put_out(each); }); });
    map = changed(map, [&](MapChange& change) { std::ranges::for_each(own, [&](auto each) { change.put_in(each); }); });
    const auto grown = run(map, node);
    ASSERT_TRUE(grown);
    map = *grown;
  }
  EXPECT_LE(map.sets.size(), sets + drives);
}

TEST(Growth, DrainingBelowWhatTheCodingNeedsIsRefused) {
  EXPECT_TRUE(check_leaving(cluster_of(4, 2), {DriveIndex{0}, DriveIndex{1}}));
  EXPECT_FALSE(check_leaving(cluster_of(3, 1), {DriveIndex{0}}));
  const auto one_leaves = changed(cluster_of(4, 1), [](MapChange& change) { change.set_leaving(DriveIndex{3}, true); });
  EXPECT_FALSE(check_leaving(one_leaves, {DriveIndex{0}}));
}

TEST(Growth, AMoveRaisesTheEpochOfItsSetAndItsEndDoesNot) {
  const auto map = cluster_of(5, 2);
  const auto& before = map.sets.front();
  DriveIndex to{0};
  while (std::ranges::find(before.members, to) != before.members.end()) ++to.value;
  const auto moving = changed(map, [&](MapChange& change) { change.begin_move(before.id, 0, to); });
  const auto& set = moving.sets.front();
  EXPECT_EQ(set.epoch.value, before.epoch.value + 1);
  EXPECT_EQ(set.members[0], to);
  ASSERT_EQ(set.moves.size(), 1u);
  EXPECT_EQ(set.moves[0].from, before.members[0]);
  EXPECT_EQ(set.moves[0].from_uuid, uuid_of(before.members[0]));
  const auto done = changed(moving, [&](MapChange& change) { change.finish_move(before.id, 0, to); });
  EXPECT_EQ(done.sets.front().epoch, set.epoch);
  EXPECT_TRUE(done.sets.front().moves[0].done);
}

}  // namespace
}  // namespace firn::server
