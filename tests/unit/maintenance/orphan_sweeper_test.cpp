#include "orphan_sweeper.h"

#include <gtest/gtest.h>

#include "maintenance_rig.h"

namespace firn::objects {
namespace {

using test::extent_id;
using volume::DriveState;

constexpr std::size_t kPage = 10;

struct Sweeping : ::testing::Test, test::MaintenanceRig {
  OrphanSweeper sweeper{context(), kPage};
  void TearDown() override { run(runner.stop()); }
  void start() { start_job(runner, sweeper.job()); }
  /// Every drive that is in was walked up to the first open lease.
  bool swept() {
    for (std::uint16_t drive = 0; drive < cluster.drives(); ++drive) {
      if (!cluster.map().is_in(DriveIndex{drive})) continue;
      if (metadata.config("sweep/" + std::to_string(drive)) != std::to_string(first_open)) return false;
    }
    return true;
  }
};

TEST_F(Sweeping, RemovesWhatACrashLeftBetweenShardsAndCommit) {
  const auto held = put(extent_id(99, 1), 100'000);
  const auto orphaned = orphan(extent_id(99, 2), 9 << 20);
  ASSERT_GT(records(orphaned.id), 12U);
  start();
  ASSERT_TRUE(eventually([&] { return swept(); }));
  EXPECT_EQ(records(orphaned.id), 0U);
  EXPECT_EQ(records(held.id), 6U);
}

TEST_F(Sweeping, LeavesWhatIsStillBeingWrittenAlone) {
  const auto open = orphan(extent_id(100, 1), 100'000);
  const auto later = orphan(extent_id(101, 1), 100'000);
  start();
  ASSERT_TRUE(eventually([&] { return swept(); }));
  EXPECT_EQ(records(open.id), 6U);
  EXPECT_EQ(records(later.id), 6U);
}

TEST_F(Sweeping, LeavesWhatWaitsInTheFreeQueueToTheReclaimer) {
  const auto freed = put(extent_id(5, 1), 100'000);
  metadata.free(freed, clock.now_ms);
  start();
  ASSERT_TRUE(eventually([&] { return swept(); }));
  EXPECT_EQ(records(freed.id), 6U) << "readers have a grace period";
}

TEST_F(Sweeping, FindsUploadsThatBrokeOffOnceTheirLeaseIsClosed) {
  start();
  ASSERT_TRUE(eventually([&] { return swept(); }));
  const auto broken_off = orphan(extent_id(100, 7), 100'000);
  first_open = 102;
  runner.wake(OrphanSweeper::kJobName);
  ASSERT_TRUE(eventually([&] { return swept(); }));
  EXPECT_EQ(records(broken_off.id), 0U);
}

Task<> close_leases(std::atomic<std::uint64_t>& first_open) {
  first_open = 102;
  co_return Unit{};
}

TEST_F(Sweeping, HasOldLeasesClosedBeforeItLooks) {
  const auto broken_off = orphan(extent_id(100, 7), 100'000);
  auto with_leases = context();
  with_leases.renew_leases = [this] { return close_leases(first_open); };
  OrphanSweeper alone{std::move(with_leases), kPage};
  start_job(other_runner, alone.job());
  EXPECT_TRUE(eventually([&] { return records(broken_off.id) == 0; }));
  run(other_runner.stop());
}

/// An unreachable node has lease 100 open, and may still be writing. The reachable nodes are at 105.
struct SweepingWithoutANode : Sweeping {
  SweepingWithoutANode() {
    metadata.open(LeaseId{100});
    first_open_heard = 105;
  }
};

TEST_F(SweepingWithoutANode, FindsWhatOthersLeftAndNothingOfIts) {
  const auto writing = orphan(extent_id(100, 1), 100'000);
  const auto broken_off = orphan(extent_id(101, 1), 100'000);
  const auto held = put(extent_id(102, 1), 100'000);
  const auto open = orphan(extent_id(105, 1), 100'000);
  start();
  ASSERT_TRUE(eventually([&] { return records(broken_off.id) == 0; }));
  EXPECT_EQ(records(writing.id), 6U);
  EXPECT_EQ(records(held.id), 6U);
  EXPECT_EQ(records(open.id), 6U);
  EXPECT_TRUE(swept()) << "only what no node may write under any more is recorded";
}

TEST_F(SweepingWithoutANode, GoesOnAlthoughNobodyKnowsWhatItHasOpen) {
  first_open = 0;
  const auto broken_off = orphan(extent_id(101, 1), 100'000);
  start();
  EXPECT_TRUE(eventually([&] { return records(broken_off.id) == 0; }));
  EXPECT_EQ(metadata.config("sweep/0"), "");
}

TEST_F(SweepingWithoutANode, LooksAtTheSameLeasesAgainOnceADay) {
  const auto first = orphan(extent_id(101, 1), 100'000);
  start();
  ASSERT_TRUE(eventually([&] { return records(first.id) == 0; }));
  const auto late = orphan(extent_id(101, 2), 100'000);
  const auto next = orphan(extent_id(105, 1), 100'000);
  first_open_heard = 106;
  runner.wake(OrphanSweeper::kJobName);
  ASSERT_TRUE(eventually([&] { return records(next.id) == 0; }));
  EXPECT_EQ(records(late.id), 6U);
  clock.steady_ms += std::chrono::milliseconds(OrphanSweeper::kAheadPause).count();
  runner.wake(OrphanSweeper::kJobName);
  EXPECT_TRUE(eventually([&] { return records(late.id) == 0; }));
}

TEST_F(SweepingWithoutANode, LooksAgainAtAllSinceThenWhenItIsBack) {
  const auto first = orphan(extent_id(101, 1), 100'000);
  start();
  ASSERT_TRUE(eventually([&] { return records(first.id) == 0; }));
  const auto late = orphan(extent_id(101, 2), 100'000);
  first_open = 105;
  runner.wake(OrphanSweeper::kJobName);
  ASSERT_TRUE(eventually([&] { return swept(); }));
  EXPECT_EQ(records(late.id), 0U);
}

TEST_F(Sweeping, ForgetsItsProgressWhenAnotherNodeHasLed) {
  start();
  ASSERT_TRUE(eventually([&] { return swept(); }));
  const auto left = orphan(extent_id(3, 1), 100'000);
  boost::asio::post(cluster.runtime().io(0), [this] { runner.set_cluster_leader(false); });
  for (int drive = 0; drive < 6; ++drive) {  // The other leader asks for a full sweep.
    ASSERT_TRUE(cluster.run(metadata.put_config("sweep/" + std::to_string(drive), "")));
  }
  boost::asio::post(cluster.runtime().io(0), [this] { runner.set_cluster_leader(true); });
  EXPECT_TRUE(eventually([&] { return records(left.id) == 0; }));
}

TEST_F(Sweeping, BeginsWhereTheLastWalkEnded) {
  for (int drive = 0; drive < 6; ++drive) {
    (void)cluster.run(metadata.put_config("sweep/" + std::to_string(drive), "50"));
  }
  const auto old = orphan(extent_id(49, 1), 100'000);
  const auto recent = orphan(extent_id(50, 1), 100'000);
  start();
  ASSERT_TRUE(eventually([&] { return swept(); }));
  EXPECT_EQ(records(old.id), 6U) << "a start looks at what the last incarnation wrote, no more";
  EXPECT_EQ(records(recent.id), 0U);
}

TEST_F(Sweeping, WalksAllOfADriveThatReturns) {
  const auto freed = orphan(extent_id(3, 1), 100'000);
  for (int drive = 0; drive < 6; ++drive) {
    (void)cluster.run(metadata.put_config("sweep/" + std::to_string(drive), "100"));
  }
  cluster.set_state(4, DriveState::out);
  for (std::size_t i = 0; i < 6; ++i) {
    if (i != 4) cluster.drive(i).forget_all();
  }
  start();
  ASSERT_TRUE(eventually([&] { return swept(); }));
  EXPECT_EQ(records(freed.id), 1U);
  ASSERT_TRUE(cluster.run(sweeper.sweep_again(DriveIndex{4})));
  EXPECT_EQ(metadata.config("sweep/4"), "") << "recorded before it is in: a crash does not forget it";
  cluster.set_state(4, DriveState::in);
  runner.wake(OrphanSweeper::kJobName);
  ASSERT_TRUE(eventually([&] { return swept(); }));
  EXPECT_EQ(records(freed.id), 0U);
}

TEST_F(Sweeping, WalksADriveAgainThatReturnsWhileItIsWalked) {
  std::vector<ExtentId> ids;
  for (std::uint64_t i = 1; i <= 3; ++i) ids.push_back(orphan(extent_id(7, i), 100'000).id);
  for (std::size_t i = 0; i < 6; ++i) cluster.drive(i).hang_reads();  // Lists go on; nothing else is needed here.
  start();
  ASSERT_TRUE(cluster.run(sweeper.sweep_again(DriveIndex{1})));
  runner.wake(OrphanSweeper::kJobName);
  ASSERT_TRUE(eventually([&] { return swept(); }));
  for (const ExtentId id : ids) EXPECT_EQ(records(id), 0U);
  for (std::size_t i = 0; i < 6; ++i) cluster.drive(i).release_reads();
}

TEST_F(Sweeping, GoesOnWhileADriveIsOut) {
  cluster.set_state(0, DriveState::out);
  cluster.client().connect(DriveIndex{0}, nullptr);
  std::vector<ExtentId> ids;
  for (std::uint64_t i = 1; i <= 5; ++i) ids.push_back(orphan(extent_id(8, i), 3 << 20).id);
  start();
  ASSERT_TRUE(eventually([&] { return swept(); }));
  for (const ExtentId id : ids) EXPECT_EQ(records(id), 0U);
  EXPECT_EQ(metadata.config("sweep/0"), "");
}

TEST_F(Sweeping, RemovesWhatWasWrittenToASetThatNobodyKnowsAnyMore) {
  const auto orphaned = orphan(extent_id(9, 1), 100'000);  // As after a backup that is older than the set.
  volume::ClusterMap map = cluster.map();
  ++map.version;
  map.sets.clear();
  cluster.install(map);
  start();
  ASSERT_TRUE(eventually([&] { return swept(); }));
  EXPECT_EQ(records(orphaned.id), 0U);
}

TEST_F(Sweeping, CrossesPagesWithinAnExtent) {
  for (std::uint64_t i = 1; i < kPage; ++i) put(extent_id(2, i), 5'000);
  const auto wide = orphan(extent_id(2, kPage), 9 << 20);  // Three records on each drive, one of them on the page.
  const auto after = orphan(extent_id(2, kPage + 1), 20'000);
  start();
  ASSERT_TRUE(eventually([&] { return swept(); }));
  EXPECT_EQ(records(wide.id), 0U);
  EXPECT_EQ(records(after.id), 0U);
  EXPECT_EQ(records(extent_id(2, kPage - 1)), 6U);
}

TEST_F(Sweeping, IsAskedToGoBackOnlyWhenItHadGoneFurther) {
  (void)cluster.run(metadata.put_config("sweep/2", "70"));
  ASSERT_TRUE(cluster.run(sweep_again_from(metadata, DriveIndex{2}, LeaseId{80})));
  EXPECT_EQ(metadata.config("sweep/2"), "70");
  ASSERT_TRUE(cluster.run(sweep_again_from(metadata, DriveIndex{2}, LeaseId{60})));
  EXPECT_EQ(metadata.config("sweep/2"), "60");
  ASSERT_TRUE(cluster.run(sweep_again_from(metadata, DriveIndex{2}, LeaseId{0})));
  EXPECT_EQ(metadata.config("sweep/2"), "");
}

/// Each of two metadata groups has leases of its own, those of the second far above those of the first.
struct SweepingGroups : Sweeping {
  static constexpr std::uint64_t kSecond = metadata::group_mark(metadata::GroupId{1});
  SweepingGroups() { metadata.group_count = 2; }
  bool second_swept() {
    for (std::uint16_t drive = 0; drive < cluster.drives(); ++drive) {
      if (metadata.config("sweep/" + std::to_string(drive) + "/1") != std::to_string(kSecond + first_open))
        return false;
    }
    return true;
  }
};

TEST_F(SweepingGroups, LooksAtTheExtentsOfEachUpToItsFirstOpenLease) {
  const auto first = orphan(extent_id(99, 1), 20'000), second = orphan(extent_id(kSecond + 99, 1), 20'000);
  const auto first_open_one = orphan(extent_id(100, 1), 20'000);
  const auto second_open_one = orphan(extent_id(kSecond + 100, 1), 20'000);
  start();
  ASSERT_TRUE(eventually([&] { return swept() && second_swept(); }));
  EXPECT_EQ(records(first.id) + records(second.id), 0U);
  EXPECT_EQ(records(first_open_one.id) + records(second_open_one.id), 12U);
}

TEST_F(SweepingGroups, GoesBackInThoseAboveTheLeaseToo) {
  (void)cluster.run(metadata.put_config("sweep/2", "70"));
  (void)cluster.run(metadata.put_config("sweep/2/1", std::to_string(kSecond + 70)));
  ASSERT_TRUE(cluster.run(sweep_again_from(metadata, DriveIndex{2}, LeaseId{kSecond + 60})));
  EXPECT_EQ(metadata.config("sweep/2"), "70") << "what came back has no lower lease";
  EXPECT_EQ(metadata.config("sweep/2/1"), std::to_string(kSecond + 60));
  ASSERT_TRUE(cluster.run(sweep_again_from(metadata, DriveIndex{2}, LeaseId{60})));
  EXPECT_EQ(metadata.config("sweep/2"), "60");
  EXPECT_EQ(metadata.config("sweep/2/1"), "");
}

}  // namespace
}  // namespace firn::objects
