#include "firn/base/guess_limit.h"

#include <gtest/gtest.h>

#include <chrono>

namespace firn {
namespace {

TEST(GuessLimit, AllowsABurstAndThenOneGuessForEachRefill) {
  const std::chrono::seconds refill(6);
  const GuessLimit::Time start{std::chrono::hours(1)};
  GuessLimit limit(3, refill);
  for (int guess = 0; guess < 3; ++guess) {
    EXPECT_TRUE(limit.allows("ann", start));
    limit.count_failure("ann", start);
  }
  EXPECT_FALSE(limit.allows("ann", start + refill / 2));
  EXPECT_TRUE(limit.allows("ann", start + refill));
  limit.count_failure("ann", start + refill);
  EXPECT_FALSE(limit.allows("ann", start + refill));
}

}  // namespace
}  // namespace firn
