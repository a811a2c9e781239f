#include "firn/base/rate_limiter.h"

#include <gtest/gtest.h>

namespace firn {
namespace {
namespace rate_limiter_test {

using namespace std::chrono_literals;
constexpr RateLimiter::Time kStart{1h};

TEST(RateLimiter, AddsUpChargesAndKeepsOnlyTheBurstOfIdleTime) {
  RateLimiter limiter(100ms);
  EXPECT_EQ(limiter.charge(500, 1'000, kStart), kStart + 400ms);
  EXPECT_EQ(limiter.charge(500, 1'000, kStart), kStart + 900ms);
  EXPECT_EQ(limiter.charge(500, 1'000, kStart + 950ms), kStart + 1'400ms);
  EXPECT_EQ(limiter.charge(500, 1'000, kStart + 1h), kStart + 1h + 400ms);
}

TEST(RateLimiter, ForgetsTheDebtOfAnEarlierRate) {
  RateLimiter limiter;
  EXPECT_EQ(limiter.charge(1ULL << 40, 1 << 30, kStart), kStart + 1'024s);
  EXPECT_EQ(limiter.charge(1, 0, kStart), kStart);
  limiter.restart(kStart);
  EXPECT_EQ(limiter.charge(1, 1, kStart), kStart + 1s);
}

}  // namespace rate_limiter_test
}  // namespace
}  // namespace firn
