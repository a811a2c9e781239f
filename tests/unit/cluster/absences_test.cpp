#include "firn/cluster/rebalance/absences.h"

#include <gtest/gtest.h>

#include <algorithm>

#include "firn/cluster/rebalance/growth.h"
#include "firn/cluster/rebalance/losses.h"
#include "growing_cluster.h"

namespace firn::server {
namespace {
namespace absences_test {

using Drives = std::set<DriveIndex>;
constexpr Absences::Patience kPatience{};
constexpr Absences::Time kBegan{std::chrono::hours(1)};

bool nobody(NodeId) { return false; }
bool everybody(NodeId) { return true; }

Map without(const Map& map, const Drives& drives) {
  return changed(map,
                 [&](MapChange& change) { std::ranges::for_each(drives, [&](auto each) { change.put_out(each); }); });
}

/// Gives up all that can be, as if the drives were lost, and repairs nothing.
Map given_up(Map map, const Drives& lost) {
  for (;;) {
    const auto next = next_growth_step(as_if_leaving(map, lost), unreadable_sets(map)).give_up;
    if (next.empty()) return map;
    map = changed(map, [&](MapChange& change) {
      for (const auto& move : next) change.begin_give_up(move.set, move.shard, move.to);
      for (const auto& move : next) change.end_give_up(move.set, move.shard, move.to);
    });
  }
}

TEST(Absences, OfANodeEndAsLossesOnlyAfterLong) {
  const Drives node{DriveIndex{2}, DriveIndex{3}};
  const auto map = without(cluster_of(4, 2), node);
  Absences absences{kPatience};
  absences.look(map, nobody, kBegan);
  EXPECT_EQ(absences.lost(map, kBegan + kPatience.node - std::chrono::seconds(1)), Drives{});
  EXPECT_EQ(absences.lost(map, kBegan + kPatience.node), node);
}

TEST(Absences, OfADriveWhoseNodeServesMeanThatItHasFailed) {
  const auto map = without(cluster_of(4, 2), {DriveIndex{3}});
  Absences absences{kPatience};
  const auto back = kBegan + kPatience.node / 2;  // The node returns without the drive.
  absences.look(map, nobody, kBegan);
  absences.look(map, everybody, back);
  EXPECT_EQ(absences.lost(map, back), Drives{}) << "it may open later than the others";
  EXPECT_EQ(absences.lost(map, back + kPatience.drive), Drives{DriveIndex{3}});
  absences.look(map, nobody, back + kPatience.drive);
  EXPECT_EQ(absences.lost(map, back + kPatience.drive), Drives{}) << "the node went again";
}

TEST(Absences, ThatAreInterruptedBeginAnew) {
  const auto whole = cluster_of(4, 2), map = without(whole, {DriveIndex{3}});
  Absences absences{kPatience};
  absences.look(map, nobody, kBegan);
  absences.look(whole, nobody, kBegan + kPatience.node / 2);
  absences.look(map, nobody, kBegan + kPatience.node);
  EXPECT_EQ(absences.lost(map, kBegan + kPatience.node), Drives{});
}

TEST(Absences, OfADrainedDriveHaveItGivenUpAfterLong) {
  const auto leaving = changed(cluster_of(5, 2), [](MapChange& change) { change.set_leaving(DriveIndex{0}, true); });
  const auto out = without(leaving, {DriveIndex{0}});
  const auto planned = next_growth_step(out).give_up;
  ASSERT_FALSE(planned.empty());
  const auto late = kBegan + kPatience.node;
  Absences absences{kPatience};
  absences.look(out, nobody, kBegan);
  auto give_up = planned;
  EXPECT_EQ(absences.postpone(out, give_up, kBegan), late);
  EXPECT_TRUE(give_up.empty()) << "its node may be restarting";
  EXPECT_EQ(absences.lost(out, late), Drives{}) << "it is drained";
  give_up = planned;
  EXPECT_EQ(absences.postpone(out, give_up, late), Absences::Time::max());
  EXPECT_EQ(give_up, planned);
}

TEST(LostDrives, HaveAllTheirPlacesGivenToOthers) {
  for (const std::uint32_t nodes : {4U, 6U}) {
    const Drives lost{DriveIndex{0}, DriveIndex{1}};  // A node.
    const auto map = given_up(without(cluster_of(nodes, 2), lost), lost);
    EXPECT_EQ(places_on(map, DriveIndex{0}) + places_on(map, DriveIndex{1}), 0U);
    for (const auto& set : map.sets) EXPECT_LE(most_on_a_node(map, set), kShape.parity);
  }
}

TEST(LostDrives, KeepWhatCantBeRebuiltWithoutThem) {
  const auto whole = cluster_of(5, 2);
  const Drives lost{DriveIndex{0}, DriveIndex{1}, DriveIndex{2}, DriveIndex{3}};  // Two nodes.
  const auto map = given_up(without(whole, lost), lost);
  std::size_t kept = 0;
  for (const auto& before : whole.sets) {
    const auto away = std::ranges::count_if(before.members, [&](auto each) { return lost.contains(each); });
    const auto& after = find_set(map, before.id)->members;
    kept += away > kShape.parity ? 1 : 0;
    EXPECT_EQ(after == before.members, away > kShape.parity || away == 0) << before.id.value;
  }
  EXPECT_GT(kept, 0U) << "the case is there";
}

TEST(LostDrives, ThatHaveReturnedKeepTheirPlaces) {
  const auto whole = cluster_of(5, 2), out = without(whole, {DriveIndex{0}});
  const auto planned = next_growth_step(as_if_leaving(out, {DriveIndex{0}})).give_up;
  ASSERT_FALSE(planned.empty());
  MapChange change(whole);
  change.begin_give_up(planned[0].set, planned[0].shard, planned[0].to);
  EXPECT_FALSE(change.finish());
}

TEST(LostDrives, KeepTheirPlacesInSetsThatAreUnderRepair) {
  const Drives lost{DriveIndex{0}, DriveIndex{1}};
  const auto map = without(cluster_of(4, 2), lost);
  const auto begun = next_growth_step(as_if_leaving(map, lost)).give_up;
  ASSERT_FALSE(begun.empty());
  const SetId repaired = begun.front().set;
  for (const auto& move : next_growth_step(as_if_leaving(map, lost), {repaired}).give_up) EXPECT_NE(move.set, repaired);
}

TEST(LostDrives, HaveNothingElseMoveWhileTheirShardsAreRebuilt) {
  const Drives lost{DriveIndex{0}};
  auto map = without(cluster_of(12, 4), lost);
  std::set<SetId> under_repair;
  for (;;) {
    const auto step = next_growth_step(as_if_leaving(map, lost), under_repair);
    EXPECT_TRUE(step.begin.empty());
    if (step.give_up.empty()) break;
    map = changed(map, [&](MapChange& change) {
      for (const auto& move : step.give_up) change.begin_give_up(move.set, move.shard, move.to);
      for (const auto& move : step.give_up) change.end_give_up(move.set, move.shard, move.to);
    });
    for (const auto& move : step.give_up) under_repair.insert(move.set);
  }
  EXPECT_EQ(places_on(map, DriveIndex{0}), 0U);
  EXPECT_TRUE(next_growth_step(as_if_leaving(map, lost)).begin.empty()) << "nor after it";
}

TEST(LostDrives, StayOnceTheyHaveReturned) {
  const auto map = without(cluster_of(4, 2), {DriveIndex{1}});
  const auto planned = as_if_leaving(map, {DriveIndex{0}, DriveIndex{1}});
  EXPECT_FALSE(find_drive(planned, DriveIndex{0})->leaving);
  EXPECT_TRUE(find_drive(planned, DriveIndex{1})->leaving);
}

TEST(LostDrives, AreWaitedForWhereTheOthersHaveNoRoom) {
  const Drives lost{DriveIndex{0}, DriveIndex{1}};
  const auto sized = [](std::uint64_t last) {
    return changed(cluster_of(4, 2), [last](MapChange& change) {
      for (std::uint16_t drive = 0; drive < 8; ++drive) {
        change.set_capacity(DriveIndex{drive}, (drive < 6 ? 10 : last) << 40);
      }
    });
  };
  const auto has_room = [&lost](const Map& whole, std::uint64_t tebibytes) {
    std::map<DriveIndex, std::uint64_t> live;
    for (std::uint16_t drive = 2; drive < 8; ++drive) live[DriveIndex{drive}] = tebibytes << 40;
    return have_room_for(without(whole, lost), lost, live);
  };
  EXPECT_TRUE(has_room(sized(10), 6)) << "then 80 % full";
  EXPECT_FALSE(has_room(sized(10), 7)) << "then 93 % full";
  EXPECT_FALSE(has_room(sized(4), 4)) << "two shards of each set on each of three nodes, and one is small";
  EXPECT_TRUE(has_room(cluster_of(4, 2), 100)) << "nobody tells how large they are";
}

}  // namespace absences_test
}  // namespace
}  // namespace firn::server
