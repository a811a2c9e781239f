#include "firn/admin/count_schedule.h"

#include <gtest/gtest.h>

namespace firn::server {
namespace {

using namespace std::chrono_literals;

TEST(CountSchedule, HasACountTakeAHundredthOfTheTimeHoweverLongItTakes) {
  CountSchedule schedule;
  const auto begun = CountSchedule::Clock::now();
  ASSERT_TRUE(schedule.is_due(begun, 0));
  const auto ended = begun + 30s;
  schedule.counted(begun, ended, 0);
  EXPECT_FALSE(schedule.is_due(ended + 49min, 0));
  EXPECT_TRUE(schedule.is_due(ended + 50min, 0));
}

TEST(CountSchedule, HasItCountedAtOnceWhenADriveHasGoneOrIsBack) {
  CountSchedule schedule;
  const auto now = CountSchedule::Clock::now();
  schedule.counted(now - 30s, now, 0);
  EXPECT_TRUE(schedule.is_due(now, 1));
  schedule.counted(now - 30s, now, 1);
  EXPECT_FALSE(schedule.is_due(now, 1));
  EXPECT_TRUE(schedule.is_due(now, 0));
}

}  // namespace
}  // namespace firn::server
