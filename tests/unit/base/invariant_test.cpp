#include "firn/base/invariant.h"

#include <gmock/gmock.h>

#include <algorithm>
#include <string>

#include "firn/base/metrics.h"
#include "firn/base/violations.h"

namespace firn {
namespace {

TEST(Invariant, EvaluatesItsExpressionOnce) {
  int calls = 0;
  EXPECT_TRUE(FIRN_INVARIANT(++calls == 1));
  EXPECT_EQ(calls, 1);
}

TEST(Invariant, FailsAndCountsEachViolationButLogsOnlyTheFirst) {
  const Counter& violations = metrics().counter("firn_invariant_violations_total", "");
  const auto before = violations.value();
  testing::internal::CaptureStderr();
  for (int drives = 0; drives < 3; ++drives) EXPECT_EQ(FIRN_INVARIANT(drives == 6).code(), Errc::internal);
  const std::string text = testing::internal::GetCapturedStderr();
  EXPECT_THAT(text, testing::ContainsRegex("error invariant violated at .*invariant_test.cpp:[0-9]+: drives == 6"));
  EXPECT_EQ(std::ranges::count(text, '\n'), 1);
  EXPECT_EQ(violations.value() - before, 3U);
}

TEST(Invariant, IsListedOnceForEachPlace) {
  for (int copies = 0; copies < 2; ++copies) EXPECT_FALSE(FIRN_INVARIANT(copies > 2));
  const auto all = invariant_violations();
  ASSERT_EQ(std::ranges::count(all, "copies > 2", &Violation::expression), 1);
  const Violation& found = *std::ranges::find(all, "copies > 2", &Violation::expression);
  EXPECT_THAT(found.place, testing::MatchesRegex("invariant_test.cpp:[0-9]+"));
  EXPECT_EQ(found.count, 2U);
}

}  // namespace
}  // namespace firn
