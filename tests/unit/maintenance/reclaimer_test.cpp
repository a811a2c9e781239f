#include "reclaimer.h"

#include <gtest/gtest.h>

#include "maintenance_rig.h"

namespace firn::objects {
namespace {

using namespace std::chrono_literals;
using test::extent_id;

constexpr Reclaimer::Options kOptions{.grace = 30s, .absence_patience = 5min};

struct Reclaiming : ::testing::Test, test::MaintenanceRig {
  std::vector<DriveIndex> to_be_swept;  // Io thread 0.
  Reclaimer reclaimer{context(), kOptions, [this](DriveIndex drive) { return sweep_again(drive); }};
  Task<> sweep_again(DriveIndex drive) {
    to_be_swept.push_back(drive);
    co_return Unit{};
  }
  void TearDown() override { run(runner.stop()); }
  void take_out(std::uint16_t drive) {
    cluster.client().connect(DriveIndex{drive}, nullptr);
    cluster.set_state(drive, volume::DriveState::out);
  }
  void bring_back(std::uint16_t drive) {
    cluster.client().connect(DriveIndex{drive}, cluster.shared_drive(drive));
    cluster.set_state(drive, volume::DriveState::in);
  }
  void start() { start_job(runner, reclaimer.job()); }
};

TEST_F(Reclaiming, TakesWhatWasFreedOffEveryDriveAfterTheGracePeriod) {
  const auto freed = put(extent_id(1, 1), 100'000);
  const auto kept = put(extent_id(1, 2), 100'000);
  metadata.free(freed, clock.now_ms - 30'000);
  start();
  EXPECT_TRUE(eventually([&] { return metadata.freed() == 0; }));
  EXPECT_EQ(records(freed.id), 0U);
  EXPECT_EQ(records(kept.id), 6U);
}

TEST_F(Reclaiming, LeavesTheGracePeriodToReaders) {
  const auto due = put(extent_id(1, 1), 100'000);
  const auto fresh = put(extent_id(1, 2), 100'000);
  metadata.free(due, clock.now_ms - 30'000);
  metadata.free(fresh, clock.now_ms - 29'999);
  start();
  EXPECT_TRUE(eventually([&] { return metadata.freed() == 1; }));
  EXPECT_EQ(records(fresh.id), 6U);
  clock.now_ms += 1;
  runner.wake(Reclaimer::kJobName);
  EXPECT_TRUE(eventually([&] { return metadata.freed() == 0; }));
  EXPECT_EQ(records(fresh.id), 0U);
}

TEST_F(Reclaiming, LeavesWhatOpenReadersMayNeedHoweverLongTheyTake) {
  const auto before = put(extent_id(1, 1), 20'000);
  const auto being_read = put(extent_id(1, 2), 20'000);
  metadata.free(before, 0);
  metadata.free(being_read, 0);
  reads_since = 2;
  start();
  EXPECT_TRUE(eventually([&] { return metadata.freed() == 1; }));
  EXPECT_EQ(records(before.id), 0U);
  EXPECT_EQ(records(being_read.id), 6U);
  reads_since = metadata::kNeverFreed;
  runner.wake(Reclaimer::kJobName);
  EXPECT_TRUE(eventually([&] { return metadata.freed() == 0; }));
  EXPECT_EQ(records(being_read.id), 0U);
}

TEST_F(Reclaiming, ForgetsNoEntryBeforeEveryDriveIsDurablyWithoutTheExtent) {
  const auto freed = put(extent_id(1, 1), 100'000);
  metadata.free(freed, 0);
  cluster.client().connect(DriveIndex{2}, nullptr);  // In, but it does not answer.
  start();
  EXPECT_TRUE(eventually([&] { return records(freed.id) == 1; }));
  EXPECT_EQ(metadata.freed(), 1U);
  cluster.client().connect(DriveIndex{2}, cluster.shared_drive(2));
  runner.wake(Reclaimer::kJobName);
  EXPECT_TRUE(eventually([&] { return metadata.freed() == 0; }));
  EXPECT_EQ(records(freed.id), 0U);
  for (std::size_t i = 0; i < cluster.drives(); ++i) EXPECT_GT(cluster.drive(i).index_syncs(), 0U);
}

TEST_F(Reclaiming, DoesNotWaitLongForADriveThatIsOutAndHasItSweptWhenItReturns) {
  const auto freed = put(extent_id(1, 1), 100'000);
  metadata.free(freed, 0);
  take_out(2);
  metadata.before_drop = [&] { EXPECT_EQ(to_be_swept, std::vector<DriveIndex>(1, DriveIndex{2})); };
  start();
  EXPECT_TRUE(eventually([&] {
    clock.steady_ms += 60'000;
    runner.wake(Reclaimer::kJobName);
    return metadata.freed() == 0;
  }));
  EXPECT_EQ(records(freed.id), 1U) << "for the sweep";
}

TEST_F(Reclaiming, TellsADriveThatWasOutForAMomentAsItTellsAllOthers) {
  const auto freed = put(extent_id(1, 1), 100'000);
  metadata.free(freed, 0);
  take_out(2);
  start();
  for (int looks = 0; looks < 3; ++looks) {
    runner.wake(Reclaimer::kJobName);
    EXPECT_TRUE(cluster.run(metadata.list_freed(0, 1)));
  }
  EXPECT_EQ(metadata.freed(), 1U);
  bring_back(2);
  EXPECT_TRUE(eventually([&] {
    runner.wake(Reclaimer::kJobName);
    return metadata.freed() == 0;
  }));
  EXPECT_EQ(records(freed.id), 0U);
  EXPECT_TRUE(to_be_swept.empty());
}

TEST_F(Reclaiming, TellsADriveThatCameInWhileItsExtentsWereDropped) {
  const auto freed = put(extent_id(1, 1), 100'000);
  metadata.free(freed, 0);
  take_out(2);
  metadata.before_drop = [this] { bring_back(2); };
  start();
  EXPECT_TRUE(eventually([&] {
    clock.steady_ms += 60'000;
    runner.wake(Reclaimer::kJobName);
    return records(freed.id) == 0;
  }));
  EXPECT_TRUE(eventually([&] { return metadata.freed() == 0; }));
}

TEST_F(Reclaiming, ForgetsNoEntryBeforeADriveThatCameInMeanwhileIsWithoutTheExtent) {
  const auto freed = put(extent_id(1, 1), 100'000);
  metadata.free(freed, 0);
  take_out(2);
  std::atomic<bool> came_in = false;
  metadata.before_drop = [&] {
    cluster.set_state(2, volume::DriveState::in);
    came_in = true;
  };
  start();
  EXPECT_TRUE(eventually([&] {
    clock.steady_ms += 60'000;
    runner.wake(Reclaimer::kJobName);
    return came_in.load();
  }));
  // The next process does what this one did not get to.
  run(runner.stop());
  EXPECT_EQ(metadata.freed(), 1U);
  EXPECT_EQ(records(freed.id), 1U);
  Reclaimer next{context(), kOptions, [](DriveIndex) -> Task<> { co_return Unit{}; }};
  cluster.client().connect(DriveIndex{2}, cluster.shared_drive(2));
  start_job(other_runner, next.job());
  EXPECT_TRUE(eventually([&] { return metadata.freed() == 0; }));
  EXPECT_EQ(records(freed.id), 0U);
  run(other_runner.stop());
}

TEST_F(Reclaiming, MeasuresTheGracePeriodItselfWhereTheTimeOfFreeingIsStillToCome) {
  constexpr UnixMs kYear = 365LL * 86'400'000;
  const auto before = put(extent_id(1, 1), 20'000);
  const auto freed = put(extent_id(1, 2), 20'000);
  metadata.free(before, 0);
  metadata.free(freed, clock.now_ms + kYear);
  start();
  EXPECT_TRUE(eventually([&] { return metadata.freed() == 1; }));
  for (int i = 0; i < 3; ++i) runner.wake(Reclaimer::kJobName);
  EXPECT_EQ(records(freed.id), 6U) << "readers have their time";
  EXPECT_TRUE(eventually([&] {
    clock.steady_ms += 1'000;
    runner.wake(Reclaimer::kJobName);
    return metadata.freed() == 0;
  }));
  EXPECT_EQ(records(freed.id), 0U);
}

TEST_F(Reclaiming, GoesPastWhatADriveThatCantForgetHoldsUp) {
  volume::ClusterMap map = cluster.map();
  ++map.version;
  const DriveIndex absent{6};
  map.drives[absent] = {.index = absent, .domain = "absent"};  // In, but it does not answer.
  const SetId other{2};
  map.sets[other] = map.sets.begin()->second;
  map.sets[other].id = other;
  map.sets[other].members[1] = absent;
  cluster.install(map);
  auto held_up = put(extent_id(1, 1), 20'000);
  held_up.set = other;
  const auto freed = put(extent_id(1, 2), 20'000);
  constexpr std::size_t kHeldUp = 100'000;
  for (std::size_t i = 0; i < kHeldUp; ++i) metadata.free(held_up, 0);
  metadata.free(freed, 0);
  start();
  EXPECT_TRUE(eventually([&] { return metadata.freed() == kHeldUp; }));
  EXPECT_EQ(records(freed.id), 0U);
}

TEST_F(Reclaiming, WorksThroughMoreThanOneBatch) {
  const auto one = put(extent_id(1, 1), 20'000);
  for (int i = 0; i < 2'500; ++i) metadata.free(one, 0);
  start();
  EXPECT_TRUE(eventually([&] { return metadata.freed() == 0; }));
}

}  // namespace
}  // namespace firn::objects
