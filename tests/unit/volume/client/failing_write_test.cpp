#include <gtest/gtest.h>

#include <boost/asio/post.hpp>
#include <boost/asio/use_awaitable.hpp>
#include <utility>

#include "fake_cluster.h"

namespace firn::volume::testing {
namespace {
namespace failing_write_test {

constexpr std::size_t kMiB = 1U << 20;

/// Keeps tests in which no new map arrives fast.
constexpr Client::Options kShortFenceWait{.fence_wait = std::chrono::milliseconds(20)};

class FailingWrite : public ::testing::TestWithParam<std::size_t> {};  // Lengths: one small, one of many stripes.
INSTANTIATE_TEST_SUITE_P(SmallAndLarge, FailingWrite, ::testing::Values(64U << 10, 9 * kMiB + 17));

TEST_P(FailingWrite, GoesOnWithoutADriveThatAMapHasFenced) {
  FakeCluster cluster;
  const auto bytes = some_bytes(GetParam(), 1);
  cluster.drive(2).fail_appends(Errc::io_error, GetParam() > kMiB ? 1 : 0);
  const auto written = cluster.put(extent_id(1), bytes);
  ASSERT_TRUE(written);
  EXPECT_EQ(written->missing, 0b000100U);
  EXPECT_EQ(written->epoch, SetEpoch{1}) << "the lowest epoch any record was appended under";
  ASSERT_FALSE(cluster.failed_drives().empty());
  EXPECT_EQ(cluster.failed_drives()[0], DriveIndex{2});
  for (std::size_t i = 0; i < 6; ++i) cluster.drive(i).lose_power();
  EXPECT_EQ(*cluster.get(*written), bytes);
}

TEST_P(FailingWrite, IsRefusedWhenNoMapFencesTheDrive) {
  FakeCluster cluster({.options = kShortFenceWait, .fence_failed_drives = false});
  cluster.drive(2).fail_appends(Errc::io_error);
  EXPECT_EQ(cluster.put(extent_id(1), some_bytes(GetParam(), 2)).code(), Errc::durability_unavailable);
  EXPECT_FALSE(cluster.failed_drives().empty());
}

TEST_P(FailingWrite, TreatsAFailedSyncAsALostShard) {
  FakeCluster cluster;
  const auto bytes = some_bytes(GetParam(), 3);
  cluster.drive(5).fail_syncs(Errc::io_error);
  const auto written = cluster.put(extent_id(1), bytes);
  ASSERT_TRUE(written);
  EXPECT_EQ(written->missing, 0b100000U);
  EXPECT_EQ(cluster.failed_drives().at(0), DriveIndex{5});
}

TEST_P(FailingWrite, IsRefusedWhenNoMapFencesADriveThatCantSync) {
  FakeCluster cluster({.options = kShortFenceWait, .fence_failed_drives = false});
  cluster.drive(5).fail_syncs(Errc::io_error);
  EXPECT_EQ(cluster.put(extent_id(1), some_bytes(GetParam(), 4)).code(), Errc::durability_unavailable);
}

TEST_P(FailingWrite, IsRefusedWhenTwoDrivesFail) {
  FakeCluster cluster({.options = kShortFenceWait});
  cluster.drive(0).fail_appends(Errc::io_error);
  cluster.drive(3).fail_appends(Errc::drive_out);
  EXPECT_EQ(cluster.put(extent_id(1), some_bytes(GetParam(), 5)).code(), Errc::durability_unavailable)
      << "four shards don't survive one more loss";
}

TEST_P(FailingWrite, IsRefusedOnceAMapHasBothFailedDrivesOut) {
  for (const bool written : {false, true}) {
    FakeCluster cluster({.options = {.fence_wait = std::chrono::seconds(60)}, .fence_failed_drives = false});
    for (const std::size_t drive : {0U, 3U}) {
      if (written) cluster.drive(drive).fail_syncs(Errc::drive_unreachable);
      if (!written) cluster.drive(drive).fail_appends(Errc::drive_unreachable);
    }
    auto writing = cluster.start(put_extent(cluster.client(), extent_id(1), some_bytes(GetParam(), 13), kMiB));
    for (const std::size_t drive : {0U, 3U}) {
      EXPECT_EQ(writing.wait_for(std::chrono::milliseconds(100)), std::future_status::timeout)
          << "whoever tries again would be given drive " << drive;
      cluster.set_state(drive, DriveState::out);
    }
    EXPECT_EQ(writing.get().code(), Errc::durability_unavailable);
  }
}

TEST_P(FailingWrite, IsSentAgainAfterAConnectionHasFailed) {
  for (const bool written : {false, true}) {
    FakeCluster cluster({.options = {.fence_wait = std::chrono::seconds(60)}});
    if (written) cluster.drive(2).fail_syncs(Errc::drive_unreachable);
    if (!written) cluster.drive(2).fail_appends(Errc::drive_unreachable);
    const auto bytes = some_bytes(GetParam(), 15);
    auto writing = cluster.start(put_extent(cluster.client(), extent_id(1), bytes, kMiB));
    EXPECT_EQ(writing.wait_for(std::chrono::milliseconds(250)), std::future_status::timeout);
    cluster.drive(2).fail_syncs(std::nullopt);
    cluster.drive(2).fail_appends(std::nullopt);
    const auto extent = writing.get();
    ASSERT_TRUE(extent);
    EXPECT_EQ(extent->missing, 0U);
    EXPECT_TRUE(cluster.failed_drives().empty());
    EXPECT_EQ(*cluster.get(*extent), bytes);
  }
}

TEST_P(FailingWrite, LeavesOutADriveKnownToBeOut) {
  FakeCluster cluster;
  cluster.set_state(4, DriveState::out);
  const auto bytes = some_bytes(GetParam(), 6);
  const auto written = cluster.put(extent_id(1), bytes);
  ASSERT_TRUE(written);
  EXPECT_EQ(written->missing, 0b010000U);
  EXPECT_EQ(written->epoch, SetEpoch{2});
  EXPECT_TRUE(cluster.drive(4).keys().empty());
  EXPECT_TRUE(cluster.failed_drives().empty()) << "that it is out is no news";
  EXPECT_EQ(*cluster.get(*written), bytes);
}

TEST_P(FailingWrite, IsRefusedAtOnceWhenTwoDrivesAreKnownToBeOut) {
  FakeCluster cluster;
  cluster.set_state(4, DriveState::out);
  cluster.set_state(0, DriveState::out);
  EXPECT_EQ(cluster.put(extent_id(1), some_bytes(GetParam(), 7)).code(), Errc::durability_unavailable);
  for (std::size_t i = 0; i < 6; ++i) EXPECT_TRUE(cluster.drive(i).keys().empty());
}

TEST_P(FailingWrite, ReportsADriveThatIsAbsentThoughTheMapHasItIn) {
  FakeCluster cluster;
  cluster.client().connect(DriveIndex{1}, nullptr);
  const auto written = cluster.put(extent_id(1), some_bytes(GetParam(), 8));
  ASSERT_TRUE(written);
  EXPECT_EQ(written->missing, 0b000010U);
  EXPECT_EQ(cluster.failed_drives().at(0), DriveIndex{1});
}

TEST_P(FailingWrite, SaysThatSpaceIsLackingAndFencesNothing) {
  FakeCluster cluster;
  cluster.drive(3).fail_appends(Errc::drive_full);
  EXPECT_EQ(cluster.put(extent_id(1), some_bytes(GetParam(), 9)).code(), Errc::insufficient_storage);
  EXPECT_TRUE(cluster.failed_drives().empty());
  cluster.drive(3).fail_appends(std::nullopt);
  EXPECT_TRUE(cluster.put(extent_id(2), some_bytes(GetParam(), 9))) << "space has returned";
}

TEST_P(FailingWrite, TakesTheNewEpochAndTriesAgain) {
  FakeCluster cluster({.options = {.fence_wait = std::chrono::seconds(60)}});
  cluster.raise_epoch_on_drives(SetEpoch{2});
  auto writing = cluster.start(put_extent(cluster.client(), extent_id(1), some_bytes(GetParam(), 10), 1U << 20));
  ClusterMap map = cluster.map();
  map.version = 2;
  map.sets[kSet].epoch = SetEpoch{2};
  cluster.install(map);
  const auto written = writing.get();
  ASSERT_TRUE(written);
  EXPECT_EQ(written->epoch, SetEpoch{2});
  EXPECT_EQ(written->missing, 0U);
  EXPECT_TRUE(cluster.failed_drives().empty());
}

TEST_P(FailingWrite, FollowsAnEpochThatRisesTwice) {
  FakeCluster cluster({.options = {.fence_wait = std::chrono::seconds(60)}});
  static constexpr SetEpoch kLast{3};
  cluster.raise_epoch_on_drives(kLast);
  // The client receives the next epoch once it appends with the previous one.
  cluster.drive(0).on_append_bytes = [&cluster](std::int64_t bytes) {
    ClusterMap map = cluster.map();
    if (bytes < 0 || map.sets[kSet].epoch == kLast) return;
    ++map.version;
    ++map.sets[kSet].epoch.value;
    cluster.install(std::move(map));
  };
  const auto written = cluster.put(extent_id(1), some_bytes(GetParam(), 12));
  ASSERT_TRUE(written);
  EXPECT_EQ(written->epoch, kLast);
  EXPECT_EQ(written->missing, 0U);
}

TEST_P(FailingWrite, IsRefusedWhenTheNewEpochNeverComes) {
  FakeCluster cluster({.options = kShortFenceWait});
  cluster.raise_epoch_on_drives(SetEpoch{2});
  EXPECT_EQ(cluster.put(extent_id(1), some_bytes(GetParam(), 11)).code(), Errc::durability_unavailable);
  EXPECT_TRUE(cluster.failed_drives().empty()) << "drives that know better are not to blame";
}

/// 2+1 over four drives: each of four sets does without another one.
class FullDrive : public ::testing::Test {
 protected:
  FullDrive() {
    cluster.client().connect(DriveIndex{3}, spare);
    ClusterMap map = cluster.map();
    map.version = 2;
    map.drives[DriveIndex{3}] = {.index = DriveIndex{3}, .domain = "spare"};
    map.sets.clear();
    for (std::uint32_t without = 0; without < 4; ++without) {
      StripeSet set{.id = SetId{without + 1}, .epoch = SetEpoch{1}, .shape = {2, 1}, .members = {}};
      for (std::uint16_t drive = 0; drive < 4; ++drive) {
        if (drive != without) set.members.push_back(DriveIndex{drive});
      }
      map.sets[set.id] = set;
    }
    cluster.install(map);
  }
  Result<WrittenExtent> put() {
    const std::uint64_t number = ++puts_;
    return cluster.run(put_extent(cluster.client(), extent_id(number), some_bytes(30'000, number), 30'000), number % 2);
  }

  FakeCluster cluster{{.shape = {2, 1}, .io_threads = 2}};
  std::shared_ptr<FakeDrive> spare = std::make_shared<FakeDrive>(DriveIndex{3});

 private:
  std::uint64_t puts_ = 0;
};

TEST_F(FullDrive, CostsOneWriterAnotherTryAndThenNewExtentsGoToSetsWithoutIt) {
  cluster.drive(2).fail_appends(Errc::drive_full);
  std::vector<std::optional<Errc>> refusals;
  for (int i = 0; i < 20; ++i) {
    const auto written = put();
    if (!written) {
      refusals.push_back(written.code());
    } else if (!refusals.empty()) {
      EXPECT_EQ(written->set, SetId{3});
    }
  }
  EXPECT_EQ(refusals, std::vector(1, std::optional(Errc::slow_down)))
      << "of two threads and three sets that have the drive";
}

TEST_F(FullDrive, MeansThatSpaceIsLackingWhenEachSetHasOne) {
  cluster.drive(2).fail_appends(Errc::drive_full);
  cluster.drive(1).fail_appends(Errc::drive_full);
  EXPECT_EQ(put().code(), Errc::slow_down) << "the other of the two was not known yet";
  EXPECT_EQ(put().code(), Errc::insufficient_storage);
  cluster.drive(1).fail_appends(std::nullopt);
  cluster.drive(2).fail_appends(std::nullopt);
  EXPECT_TRUE(put()) << "space has returned";
}

Task<> fill(ExtentWriter& writer, std::size_t bytes) {
  while (bytes > 0) {
    CO_TRY_LET(const MutableBytes window, co_await writer.window());
    const std::size_t now = std::min(bytes, window.size());
    std::fill_n(window.begin(), now, std::byte{0x5A});
    writer.advance(now);
    bytes -= now;
  }
  co_return Unit{};
}

/// As far as its first bytes, for which there must be memory.
Task<> begin_extent(Client& client, ExtentId id, std::size_t length) {
  CO_TRY_LET(const auto writer, client.write(id, length, kBucket));
  CO_TRY(co_await writer->window());
  co_return Unit{};
}

TEST(HopelessWrite, LeavesItsMemoryToOthersWhileItWaitsForAMap) {
  constexpr std::size_t kOneChunkAndParity = 3 * (kPageBytes + kMiB);
  FakeCluster cluster({.options = {.admission_bytes_max = kOneChunkAndParity, .fence_wait = std::chrono::seconds(60)},
                       .fence_failed_drives = false});
  cluster.drive(0).fail_appends(Errc::drive_out);
  cluster.drive(3).fail_appends(Errc::drive_out);
  auto writing = cluster.start(put_extent(cluster.client(), extent_id(1), some_bytes(9 * kMiB, 14), kMiB));
  EXPECT_TRUE(cluster.run(begin_extent(cluster.client(), extent_id(2), 9 * kMiB)));
  EXPECT_EQ(writing.wait_for(std::chrono::seconds(0)), std::future_status::timeout);
  cluster.set_state(0, DriveState::out);
  cluster.set_state(3, DriveState::out);
  EXPECT_EQ(writing.get().code(), Errc::durability_unavailable);
}

/// The place of shard 1 moves there.
void move_place(ClusterMap& map, DriveIndex to) {
  StripeSet& set = map.sets[kSet];
  const DriveIndex from = std::exchange(set.members[1], to);
  set.moves = {{.shard = 1, .from = from, .from_uuid = map.drives[from].uuid}};
  map.drives.try_emplace(to, DriveEntry{.index = to, .uuid = {}, .domain = "far"});
}

enum class MidWrite { drive_replaced, place_moved, place_moves_out_of_reach, drive_back };

Task<WrittenExtent> change_mid_write(FakeCluster& cluster, MidWrite change) {
  const std::size_t length = 12 * kMiB;
  CO_TRY_LET(const auto writer, cluster.client().write(extent_id(1), length, kBucket));
  CO_TRY(co_await fill(*writer, length / 2));
  ClusterMap map = cluster.map();
  ++map.version;
  ++map.sets[kSet].epoch.value;
  switch (change) {
    case MidWrite::drive_replaced:
      map.drives[DriveIndex{1}].uuid.bytes[15] = 0xFF;
      break;
    case MidWrite::place_moved:
      map.sets[kSet].members[1] = DriveIndex{2};
      break;
    case MidWrite::place_moves_out_of_reach:
      move_place(map, DriveIndex{6});
      break;
    case MidWrite::drive_back:
      map.drives[DriveIndex{1}].state = DriveState::in;
      break;
  }
  cluster.install(map);
  CO_TRY(co_await fill(*writer, length / 2));
  co_return co_await writer->finish();
}

TEST(MapChangeMidWrite, CountsNothingOnADriveThatWasReplaced) {
  FakeCluster cluster;
  const auto written = cluster.run(change_mid_write(cluster, MidWrite::drive_replaced));
  ASSERT_TRUE(written);
  EXPECT_EQ(written->missing, 0b000010U);
  EXPECT_EQ(written->epoch, SetEpoch{1});
  EXPECT_TRUE(cluster.failed_drives().empty());
}

TEST(MapChangeMidWrite, CountsNothingInAPlaceThatMoved) {
  FakeCluster cluster({.options = kShortFenceWait});
  // The set would then hold two shards on drive 2, which asks for six safe shards.
  EXPECT_EQ(cluster.run(change_mid_write(cluster, MidWrite::place_moved)).code(), Errc::durability_unavailable);
}

TEST(MapChangeMidWrite, IsRefusedWhenAPlaceMovesToADriveThatIsNotReachedAndStaysIn) {
  FakeCluster cluster({.options = kShortFenceWait, .fence_failed_drives = false});
  EXPECT_EQ(cluster.run(change_mid_write(cluster, MidWrite::place_moves_out_of_reach)).code(),
            Errc::durability_unavailable);
  EXPECT_EQ(cluster.failed_drives().at(0), DriveIndex{6});
}

TEST(MapChangeMidWrite, LeavesADriveThatReturnsToRepair) {
  FakeCluster cluster;
  cluster.set_state(1, DriveState::out);
  const auto written = cluster.run(change_mid_write(cluster, MidWrite::drive_back));
  ASSERT_TRUE(written);
  EXPECT_EQ(written->missing, 0b000010U);
  EXPECT_EQ(written->epoch, SetEpoch{2});
}

/// One more stripe, and then another place for shard 1, once that stripe's record is on the drive of today.
Task<> fill_and_move_place(FakeCluster& cluster, ExtentWriter& writer, std::uint32_t stripe, FakeDrive& now,
                           DriveIndex next) {
  CO_TRY(co_await fill(writer, 4 * kMiB));
  while (now.stored({extent_id(1), stripe, 1}).empty()) {
    co_await boost::asio::post(cluster.runtime().io(0), boost::asio::use_awaitable);
  }
  ClusterMap map = cluster.map();
  ++map.version;
  ++map.sets[kSet].epoch.value;
  move_place(map, next);
  cluster.install(std::move(map));
  co_return Unit{};
}

Task<WrittenExtent> move_and_return_mid_write(FakeCluster& cluster, std::size_t bytes_after) {
  const auto other = std::make_shared<FakeDrive>(DriveIndex{6});
  cluster.client().connect(other->index(), other);
  CO_TRY_LET(const auto writer, cluster.client().write(extent_id(1), 8 * kMiB + bytes_after, kBucket));
  CO_TRY(co_await fill_and_move_place(cluster, *writer, 0, cluster.drive(1), other->index()));
  CO_TRY(co_await fill_and_move_place(cluster, *writer, 1, *other, DriveIndex{1}));
  CO_TRY(co_await fill(*writer, bytes_after));
  co_return co_await writer->finish();
}

TEST(MapChangeMidWrite, LeavesAShardWhosePlaceMovedAndReturnedToRepair) {
  for (const std::size_t bytes_after : {4 * kMiB, std::size_t{0}}) {
    FakeCluster cluster;
    const auto written = cluster.run(move_and_return_mid_write(cluster, bytes_after));
    ASSERT_TRUE(written) << bytes_after;
    EXPECT_EQ(written->missing, 0b000010U) << bytes_after;
    EXPECT_EQ(written->epoch, SetEpoch{1}) << bytes_after;
    EXPECT_TRUE(cluster.failed_drives().empty()) << bytes_after;
  }
}

Task<WrittenExtent> leave_a_drive_mid_write(FakeCluster& cluster) {
  const auto other = std::make_shared<FakeDrive>(DriveIndex{6});
  cluster.client().connect(other->index(), other);
  CO_TRY_LET(const auto writer, cluster.client().write(extent_id(1), 8 * kMiB, kBucket));
  CO_TRY(co_await fill_and_move_place(cluster, *writer, 0, cluster.drive(1), other->index()));
  CO_TRY(co_await fill(*writer, 4 * kMiB));
  ClusterMap map = cluster.map();
  ++map.version;
  map.sets[kSet].moves.front().done = true;
  map.drives[DriveIndex{1}].state = DriveState::out;
  cluster.install(std::move(map));
  cluster.drive(1).fail_syncs(Errc::drive_out);
  co_return co_await writer->finish();
}

TEST(MapChangeMidWrite, LeavesAShardToRepairWhoseDriveHasGoneAfterItsPlaceMoved) {
  FakeCluster cluster({.options = kShortFenceWait});
  const auto written = cluster.run(leave_a_drive_mid_write(cluster));
  ASSERT_TRUE(written);
  EXPECT_EQ(written->missing, 0b000010U);
}

Task<WrittenExtent> fence_after_the_last_byte(FakeCluster& cluster, std::size_t drive) {
  const std::size_t length = 2 * kMiB;
  CO_TRY_LET(const auto writer, cluster.client().write(extent_id(1), length, kBucket));
  CO_TRY(co_await fill(*writer, length));
  cluster.set_state(drive, DriveState::out);
  cluster.set_state(drive + 1, DriveState::out);
  co_return co_await writer->finish();
}

Task<WrittenExtent> reopen_before_the_sync(FakeCluster& cluster, std::shared_ptr<FakeDrive> reopened) {
  const std::size_t length = 2 * kMiB;
  CO_TRY_LET(const auto writer, cluster.client().write(extent_id(1), length, kBucket));
  CO_TRY(co_await fill(*writer, length));
  // The old service may have lost unflushed writes, so its sync fails.
  cluster.client().connect(reopened->index(), reopened);
  cluster.drive(reopened->index().value).fail_syncs(Errc::drive_out);
  co_return co_await writer->finish();
}

TEST(DriveReopenedMidWrite, IsNotTakenForTheOneThatHasTheRecords) {
  FakeCluster cluster;
  const auto reopened = std::make_shared<FakeDrive>(DriveIndex{4});
  const auto written = cluster.run(reopen_before_the_sync(cluster, reopened));
  ASSERT_TRUE(written);
  EXPECT_EQ(written->missing, 0b010000U);
  EXPECT_EQ(reopened->syncs(), 0U);
}

TEST(MapChangeMidWrite, DoesNotCountShardsOnDrivesFencedMeanwhile) {
  FakeCluster cluster;
  EXPECT_EQ(cluster.run(fence_after_the_last_byte(cluster, 2)).code(), Errc::durability_unavailable)
      << "six shards were written, but only four lie on drives that are in";
}

}  // namespace failing_write_test
}  // namespace
}  // namespace firn::volume::testing
