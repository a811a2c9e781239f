#include "firn/cluster/health/drive_condition.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "firn/base/random_bytes.h"
#include "firn/cluster/membership/hello.h"

namespace firn::server {
namespace {
namespace drive_condition_test {

using testing::ElementsAre;
using testing::IsEmpty;

constexpr std::uint64_t kMiB = 1 << 20;

void sample(ConditionMeter& meter, bool stalled, int seconds) {
  for (int i = 0; i < seconds; ++i) meter.sample_writes(stalled);
}

TEST(ConditionMeter, IgnoresRareShortStalls) {
  ConditionMeter meter;
  for (int minute = 0; minute < 60; ++minute) {
    sample(meter, true, 4);
    EXPECT_FALSE(meter.condition().slow);
    sample(meter, false, 56);
  }
}

TEST(ConditionMeter, FindsALongStallAndRepeatedShortOnes) {
  ConditionMeter once, repeated;
  sample(once, true, 5);
  EXPECT_TRUE(once.condition().slow);
  for (int round = 0; round < 10; ++round) {
    sample(repeated, true, 1);
    sample(repeated, false, 3);
  }
  EXPECT_TRUE(repeated.condition().slow);
}

TEST(ConditionMeter, KeepsADriveSlowForFiveMinutesAtMost) {
  ConditionMeter meter;
  sample(meter, true, 86'400);
  sample(meter, false, 299);
  EXPECT_TRUE(meter.condition().slow);
  sample(meter, false, 1);
  EXPECT_EQ(meter.condition(), DriveCondition{});
}

TEST(ConditionMeter, ReopensAFullDriveOnlyWithTwiceTheMargin) {
  ConditionMeter meter;
  const auto is_full_with = [&meter](std::uint64_t free_mib) {
    meter.sample_space(free_mib * kMiB, 100'000 * kMiB, 256 * kMiB);
    return meter.condition().full;
  };
  EXPECT_FALSE(is_full_with(1'000));
  EXPECT_TRUE(is_full_with(999));
  EXPECT_TRUE(is_full_with(1'999));
  EXPECT_FALSE(is_full_with(2'000));
}

TEST(DrivesToClose, AreSlowOnlyWhileMostDrivesDoNotStall) {
  std::map<DriveIndex, DriveCondition> drives{{DriveIndex{0}, {.full = true}},
                                              {DriveIndex{1}, {.stalled = true, .slow = true}},
                                              {DriveIndex{2}, {}},
                                              {DriveIndex{3}, {}}};
  EXPECT_THAT(drives_to_close(drives), ElementsAre(DriveIndex{0}, DriveIndex{1}));
  drives[DriveIndex{2}].stalled = true;
  EXPECT_THAT(drives_to_close(drives), ElementsAre(DriveIndex{0}));
}

TEST(ClosedDrives, ExpireWithoutALeaderThatSendsThem) {
  const ClosedDrives::Time start{std::chrono::hours(1)};
  ClosedDrives closed;
  closed.set({DriveIndex{3}}, start);
  EXPECT_THAT(closed.get(start + std::chrono::seconds(14)), ElementsAre(DriveIndex{3}));
  EXPECT_THAT(closed.get(start + std::chrono::seconds(15)), IsEmpty());
}

TEST(ClosedDrives, TravelInHeartbeats) {
  Hello hello;
  EXPECT_FALSE(decode_hello(encode(hello))->closed_drives);
  hello.drives.push_back({.index = DriveIndex{1}, .uuid = random_uuid(), .condition = {.full = true, .slow = true}});
  hello.closed_drives.emplace();
  const Hello received = decode_hello(encode(hello)).value();
  EXPECT_EQ(received.drives, hello.drives);
  EXPECT_EQ(received.closed_drives, hello.closed_drives);
}

}  // namespace drive_condition_test
}  // namespace
}  // namespace firn::server
