#include "firn/base/steady_condition.h"

#include <gtest/gtest.h>

#include <chrono>
#include <mutex>
#include <thread>

namespace firn {
namespace {

// On the wall clock, a monotonic deadline is long past. The wait would then spin.
TEST(SteadyCondition, SleepsUntilItsDeadlineOnTheMonotonicClock) {
  std::mutex mutex;
  std::unique_lock lock(mutex);
  SteadyCondition condition;
  const auto deadline = SteadyCondition::Clock::now() + std::chrono::milliseconds(200);
  int checks = 0;
  EXPECT_FALSE(condition.wait_before(lock, deadline, [&checks] { return ++checks < 0; }));
  EXPECT_GE(SteadyCondition::Clock::now(), deadline);
  EXPECT_LE(checks, 5);
}

TEST(SteadyCondition, WakesWhenNotified) {
  std::mutex mutex;
  SteadyCondition condition;
  int step = 0;
  std::unique_lock lock(mutex);
  const std::jthread other([&] {
    std::unique_lock held(mutex);
    step = 1;
    condition.notify_one();
    condition.wait(held, [&step] { return step == 2; });
  });
  EXPECT_TRUE(condition.wait_at_most(lock, std::chrono::hours(1), [&step] { return step == 1; }));
  step = 2;
  condition.notify_all();
  lock.unlock();
}

}  // namespace
}  // namespace firn
