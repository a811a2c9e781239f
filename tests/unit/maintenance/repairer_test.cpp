#include "repairer.h"

#include <gtest/gtest.h>

#include "maintenance_rig.h"

namespace firn::objects {
namespace {

using test::extent_id;
using volume::DriveState;

/// So large that no other extent is repaired at the same time.
constexpr std::size_t kAlone = 3'000'000;

struct Repairing : ::testing::Test, test::MaintenanceRig {
  Repairer repairer{context(), {.stripes_at_once = 1}, runner};
  void TearDown() override { run(runner.stop()); }
  void start() { start_job(runner, repairer.job()); }
  erasure::ShardMask bad_shards(const volume::WrittenExtent& extent) {
    return cluster.run(cluster.client().verify(volume::testing::whole(extent))).value_or(~0U);
  }
  /// Writes an extent, and has its drives forget the shards that it is recorded to miss.
  volume::WrittenExtent put_short_of(std::uint32_t shards, std::uint64_t counter, std::size_t bytes = kAlone) {
    const auto extent = put(extent_id(1, counter), bytes);
    for (std::uint8_t shard = 0; shard < 6; ++shard) {
      if ((shards >> shard & 1U) != 0) cluster.drive(shard).forget({extent.id, 0, shard});
    }
    metadata.miss(extent, shards);
    return extent;
  }
  /// The extents of lease 1 with these counters.
  static std::vector<ExtentId> in_order(std::initializer_list<std::uint64_t> counters) {
    std::vector<ExtentId> ids;
    for (const std::uint64_t counter : counters) ids.push_back(extent_id(1, counter));
    return ids;
  }
  /// Sends new extents only to this set. Set 2 equals the first, with drive 4 instead of drive 5.
  void write_to(SetId set) {
    volume::ClusterMap map = cluster.map();
    ++map.version;
    auto& second = map.sets.try_emplace(SetId{2}, map.sets.at(volume::testing::kSet)).first->second;
    second.id = SetId{2};
    second.members[5] = DriveIndex{4};
    for (auto& [id, each] : map.sets) each.open = id == set;
    cluster.install(map);
  }
  /// The first can't be rebuilt, though the list doesn't say so; the one behind it can.
  std::pair<volume::WrittenExtent, volume::WrittenExtent> put_a_lost_one_and_another() {
    const auto lost = put(extent_id(1, 1), 100'000);
    const auto next = put(extent_id(1, 2), 100'000);
    for (std::uint8_t shard = 0; shard < 3; ++shard) cluster.drive(shard).forget({lost.id, 0, shard});
    cluster.drive(0).forget({next.id, 0, 0});
    metadata.miss(lost, 0b011);
    metadata.miss(next, 0b001);
    return {lost, next};
  }
  /// Drive 1 is another one from now on; the set's epoch says so.
  void replace_drive(const std::shared_ptr<volume::testing::FakeDrive>& replacement, SetId set) {
    cluster.client().connect(DriveIndex{1}, replacement);
    volume::ClusterMap map = cluster.map();
    ++map.version;
    map.drives[DriveIndex{1}].uuid.bytes[0] = 77;
    ++map.sets[set].epoch.value;
    cluster.install(map);
  }
};

TEST_F(Repairing, FillsAnEmptyReplacementFromItsPeers) {
  std::vector<volume::WrittenExtent> extents;
  for (std::uint64_t i = 1; i <= 4; ++i) extents.push_back(put(extent_id(1, i), i * 1'500'000));
  cluster.drive(3).forget_all();
  for (const auto& extent : extents) metadata.miss(extent, 0b1000);
  start();
  for (const auto& extent : extents) {
    EXPECT_TRUE(eventually([&] { return metadata.missing(extent.id) == 0; }));
    EXPECT_EQ(bad_shards(extent), 0U);
  }
  EXPECT_EQ(repairer.progress().extents_repaired, 4U);
  EXPECT_EQ(repairer.progress().repairs_failed, 0U);
}

TEST_F(Repairing, TakesManySmallExtentsAtOnce) {
  put_short_of(0b010000, 1, 20'000);
  for (std::uint64_t counter = 2; counter <= 70; ++counter) put_short_of(0b100000, counter, 20'000);
  cluster.drive(4).hang_appends();
  start();
  EXPECT_TRUE(eventually([&] { return repairer.progress().extents_repaired == 63; }));
  cluster.drive(4).release_appends();
  EXPECT_TRUE(eventually([&] { return repairer.progress().extents_repaired == 70; }));
}

TEST_F(Repairing, RecordsWhatWasReportedBeforeItIsRebuilt) {
  const auto extent = put(extent_id(1, 1), 100'000);
  cluster.drive(2).flip({extent.id, 0, 2}, kPageBytes + 5);
  cluster.drive(2).fail_appends(Errc::slow_down);
  start();
  repairer.report({.key = {extent.id, 0, 2}, .set = extent.set});
  EXPECT_TRUE(eventually([&] { return repairer.progress().repairs_failed > 0; }));
  EXPECT_EQ(metadata.missing(extent.id), 0b100U);
  cluster.drive(2).fail_appends(std::nullopt);
  repairer.poke();
  EXPECT_TRUE(eventually([&] { return metadata.missing(extent.id) == 0; }));
  EXPECT_EQ(bad_shards(extent), 0U);
}

TEST_F(Repairing, RecordsWhatIsReportedWhileItWorksThroughAList) {
  put_short_of(0b010000, 1);
  const auto second = put_short_of(0b100000, 2);
  const auto damaged = put(extent_id(1, 3), 100'000);
  cluster.drive(2).flip({damaged.id, 0, 2}, kPageBytes + 5);
  for (const std::size_t drive : {4, 5}) cluster.drive(drive).hang_appends();
  start();
  EXPECT_TRUE(eventually([&] { return repairer.progress().repairing; }));
  repairer.report({.key = {damaged.id, 0, 2}, .set = damaged.set});
  cluster.drive(4).release_appends();
  EXPECT_TRUE(eventually([&] { return metadata.missing(damaged.id) == 0b100; }));
  EXPECT_EQ(metadata.missing(second.id), 0b100000U) << "the list has not come to its end";
  cluster.drive(5).release_appends();
}

TEST_F(Repairing, ForgetsNoReportThatMetadataDidNotTake) {
  const auto extent = put(extent_id(1, 1), 100'000);
  cluster.drive(2).flip({extent.id, 0, 2}, kPageBytes + 5);
  metadata.refused_marks = 1;
  repairer.report({.key = {extent.id, 0, 2}, .set = extent.set});
  start();
  EXPECT_TRUE(eventually([&] {
    repairer.poke();
    return repairer.progress().extents_repaired == 1;
  }));
  EXPECT_EQ(metadata.refused_marks, 0);
  EXPECT_EQ(bad_shards(extent), 0U);
}

TEST_F(Repairing, RestsAfterAnExtentThatCantBeRebuiltToo) {
  const auto [lost, next] = put_a_lost_one_and_another();
  Repairer slow{context(), {.bytes_per_second = 1}, other_runner};
  start_job(other_runner, slow.job());
  EXPECT_TRUE(eventually([&] { return slow.progress().repairs_failed == 1; }));
  run(other_runner.stop());
  EXPECT_EQ(metadata.missing(next.id), 0b001U) << "its turn comes after the rest";
}

TEST_F(Repairing, WaitsForADriveThatIsOutWithItsShardAlone) {
  const auto extent = put(extent_id(1, 1), 100'000);
  cluster.drive(0).forget_all();
  cluster.drive(5).forget_all();
  metadata.miss(extent, 0b100001);
  cluster.set_state(5, DriveState::out);
  start();
  EXPECT_TRUE(eventually([&] { return metadata.missing(extent.id) == 0b100000; }));
  cluster.set_state(5, DriveState::in);
  repairer.poke();
  EXPECT_TRUE(eventually([&] { return metadata.missing(extent.id) == 0; }));
  EXPECT_EQ(bad_shards(extent), 0U);
}

TEST_F(Repairing, GoesPastAnExtentThatCantBeRebuilt) {
  const auto [lost, next] = put_a_lost_one_and_another();
  start();
  EXPECT_TRUE(eventually([&] { return metadata.missing(next.id) == 0; }));
  EXPECT_EQ(metadata.missing(lost.id), 0b011U);
  EXPECT_GT(repairer.progress().repairs_failed, 0U);
}

TEST_F(Repairing, ReportsTheShardsThatMakeARebuildFailAndCountsTheExtentAsFailing) {
  const auto [lost, next] = put_a_lost_one_and_another();
  start();
  EXPECT_TRUE(eventually([&] { return repairer.progress().extents_failing == 1; }));
  erasure::ShardMask reported = 0;
  for (const auto& record : cluster.damaged()) reported |= 1U << record.key.shard;
  EXPECT_EQ(reported, 0b111U);
  metadata.free(lost, 0);
  EXPECT_TRUE(eventually([&] {
    repairer.poke();
    return repairer.progress().extents_failing == 0;
  }));
}

TEST_F(Repairing, HasExtentsShortOfTwoShardsWholeBeforeItBeginsWithThoseShortOfOne) {
  put_short_of(0b000001, 1);
  put_short_of(0b000110, 2);
  put_short_of(0b001000, 3);
  put_short_of(0b110000, 4);
  start();
  EXPECT_TRUE(eventually([&] { return metadata.made_whole().size() == 4; }));
  EXPECT_EQ(metadata.made_whole(), in_order({2, 4, 1, 3}));
}

TEST_F(Repairing, CountsShardsOnDrivesThatAreOutAsLost) {
  write_to(SetId{2});
  put_short_of(0b000001, 1);
  write_to(volume::testing::kSet);
  put_short_of(0b000001, 2);
  cluster.set_state(5, DriveState::out);
  start();
  EXPECT_TRUE(eventually([&] { return metadata.made_whole().size() == 2; }));
  EXPECT_EQ(metadata.made_whole(), in_order({2, 1}));
}

TEST_F(Repairing, TurnsToExtentsThatBecomeMostEndangeredWhileItRepairsOthers) {
  write_to(SetId{2});
  for (const std::uint64_t counter : {1, 2, 3}) put_short_of(0b000001, counter);
  write_to(volume::testing::kSet);
  put_short_of(0b000001, 4);
  cluster.drive(0).hang_appends();
  start();
  EXPECT_TRUE(eventually([&] { return repairer.progress().repairing; }));
  cluster.set_state(5, DriveState::out);
  clock.steady_ms += 60'000;
  cluster.drive(0).release_appends();
  EXPECT_TRUE(eventually([&] { return metadata.made_whole().size() == 4; }));
  EXPECT_EQ(metadata.made_whole(), in_order({1, 4, 2, 3}));
}

TEST_F(Repairing, ComesToTheOthersThoughTheMostEndangeredCantBeRebuilt) {
  const auto [lost, next] = put_a_lost_one_and_another();
  for (const std::uint64_t counter : {3, 4, 5}) put_short_of(0b000001, counter);
  start();
  EXPECT_TRUE(eventually([&] {
    clock.steady_ms += 60'000;  // Makes a rescan for the most endangered extents always due.
    return metadata.made_whole().size() == 4;
  }));
  EXPECT_EQ(metadata.missing(lost.id), 0b011U);
}

TEST_F(Repairing, RepairsSmallExtentsSideBySide) {
  const auto first = put_short_of(0b010000, 1, 100'000);
  const auto second = put_short_of(0b100000, 2, 100'000);
  cluster.drive(4).hang_appends();
  start();
  EXPECT_TRUE(eventually([&] { return metadata.missing(second.id) == 0; }));
  EXPECT_EQ(metadata.missing(first.id), 0b010000U);
  cluster.drive(4).release_appends();
  EXPECT_TRUE(eventually([&] { return metadata.missing(first.id) == 0; }));
}

TEST_F(Repairing, LeavesToOtherNodesWhatTheirDrivesLack) {
  put_short_of(0b000001, 1);
  put_short_of(0b000010, 2);
  put_short_of(0b000011, 3);
  auto shared = context();
  shared.repairs = [](DriveIndex drive) { return drive != DriveIndex{0}; };
  Repairer one_of_two{shared, {}, other_runner};
  start_job(other_runner, one_of_two.job());
  EXPECT_TRUE(eventually([&] { return metadata.made_whole().size() == 1 && !one_of_two.progress().repairing; }));
  EXPECT_EQ(metadata.made_whole(), in_order({2}));
  cluster.set_state(0, DriveState::out);
  one_of_two.poke();
  EXPECT_TRUE(eventually([&] { return metadata.missing(extent_id(1, 3)) == 0b01; })) << "its other shard";
  run(other_runner.stop());
}

TEST_F(Repairing, LeavesNothingOfAnExtentThatWasRemovedMeanwhile) {
  const auto extent = put(extent_id(1, 1), 100'000);
  cluster.drive(4).forget_all();
  metadata.miss(extent, 0b10000);
  cluster.drive(4).hang_appends();
  start();
  // Its peers were read; then the object is deleted, and all drives forget the extent before the append arrives.
  EXPECT_TRUE(eventually([&] { return repairer.progress().repairing; }));
  EXPECT_TRUE(eventually([&] { return cluster.drive(0).reads() > 0; }));
  metadata.free(extent, 0);
  const auto untold = wait_on(cluster.runtime().io(0), cluster.client().remove({{extent.set, {extent.id}}}));
  ASSERT_TRUE(untold.sets.empty());
  ASSERT_TRUE(cluster.run(metadata.drop_freed(std::vector<std::uint64_t>(1, 1), cluster.client().map()->version)));
  cluster.drive(4).release_appends();
  EXPECT_TRUE(eventually([&] { return !repairer.progress().repairing; }));
  repairer.poke();
  EXPECT_TRUE(eventually([&] { return records(extent.id) == 0; }));
  EXPECT_EQ(repairer.progress().repairs_failed, 0U);
}

TEST_F(Repairing, LeavesAnExtentInTheFreeQueueToItsReaders) {
  const auto extent = put_short_of(0b10000, 1, 100'000);
  cluster.drive(4).hang_appends();
  start();
  EXPECT_TRUE(eventually([&] { return repairer.progress().repairing && cluster.drive(0).reads() > 0; }));
  metadata.free(extent, 0);
  cluster.drive(4).release_appends();
  EXPECT_TRUE(eventually([&] { return !repairer.progress().repairing; }));
  // The next step considers the freed extent before it repairs this one.
  const auto next = put_short_of(0b1, 2, 100'000);
  repairer.poke();
  EXPECT_TRUE(eventually([&] { return records(next.id) == 6; }));
  EXPECT_EQ(records(extent.id), 6U);
}

TEST_F(Repairing, OwesAShardAgainWhereItsDriveWasReplacedBeforeTheRepairWasRecorded) {
  const auto extent = put(extent_id(1, 1), 100'000);
  cluster.drive(1).forget_all();
  metadata.miss(extent, 0b10);
  auto replacement = std::make_shared<volume::testing::FakeDrive>(DriveIndex{1});
  metadata.before_mark_good = [&] {
    // While it waits for a leader, the new drive's shards are queued for repair.
    replace_drive(replacement, extent.set);
    metadata.miss(extent, 0b10);
  };
  start();
  EXPECT_TRUE(eventually([&] { return replacement->keys().size() == 1 && metadata.missing(extent.id) == 0; }));
  EXPECT_EQ(bad_shards(extent), 0U);
}

TEST_F(Repairing, DoesNotCountAShardGoodOnADriveThatWasReplacedMeanwhile) {
  const auto extent = put(extent_id(1, 1), 100'000);
  cluster.drive(0).forget({extent.id, 0, 0});
  metadata.miss(extent, 0b11);  // Shard 1 is there and sound.
  cluster.drive(0).hang_appends();
  start();
  EXPECT_TRUE(eventually([&] { return repairer.progress().repairing && cluster.drive(1).reads() > 0; }));
  auto replacement = std::make_shared<volume::testing::FakeDrive>(DriveIndex{1});
  replace_drive(replacement, extent.set);
  cluster.drive(0).release_appends();
  EXPECT_TRUE(eventually([&] { return metadata.missing(extent.id) == 0; }));
  EXPECT_EQ(bad_shards(extent), 0U);
  EXPECT_EQ(replacement->keys().size(), 1U);
}

}  // namespace
}  // namespace firn::objects
