#include "firn/base/retry.h"

#include <gtest/gtest.h>

#include <set>
#include <string>
#include <vector>

#include "firn/base/wait_on.h"

namespace firn {
namespace {

/// Fails with each of `failures` in turn, then returns the number of calls.
struct ScriptedAttempts {
  Task<std::size_t> next() {
    if (++calls > failures.size()) co_return calls;
    co_return error(failures[calls - 1], std::to_string(calls));
  }
  auto attempt() {
    return [this] { return next(); };
  }

  std::vector<Errc> failures;
  std::size_t calls = 0;
};

Result<std::size_t> run_retries(Task<std::size_t> retries) {
  boost::asio::io_context io;
  auto result = begin_on(io, std::move(retries));
  io.run();
  return result.get();
}

TEST(Retry, StopsAtTheFirstSuccess) {
  ScriptedAttempts script{{Errc::not_found, Errc::io_error}};
  EXPECT_EQ(run_retries(retry_on<Errc::io_error, Errc::not_found>(5, script.attempt())).value_or(0), 3U);
}

TEST(Retry, ReturnsAnotherErrorAtOnce) {
  ScriptedAttempts script{{Errc::not_found, Errc::corrupt}};
  EXPECT_EQ(run_retries(retry_on<Errc::not_found>(5, script.attempt())).code(), Errc::corrupt);
  EXPECT_EQ(script.calls, 2U);
}

TEST(Retry, ReturnsTheLastErrorWhenTheAttemptsAreUsedUp) {
  ScriptedAttempts script{{Errc::not_found, Errc::not_found, Errc::not_found}};
  const auto result = run_retries(retry_on<Errc::not_found>(3, script.attempt()));
  ASSERT_EQ(result.code(), Errc::not_found);
  EXPECT_EQ(result.error().detail, "3");
}

TEST(Retry, AConflictIsALostRaceOrAnUnknownOutcome) {
  ScriptedAttempts plain{{Errc::revision_mismatch, Errc::ambiguous, Errc::consumer_lost}};
  ScriptedAttempts extended = plain;
  EXPECT_EQ(run_retries(retry_on_conflict(5, plain.attempt())).code(), Errc::consumer_lost);
  EXPECT_EQ(run_retries(retry_on_conflict<Errc::consumer_lost>(5, extended.attempt())).value_or(0), 4U);
}

TEST(Retry, BackoffDoublesUpToItsMaximumWithoutOverflow) {
  const Backoff backoff{std::chrono::milliseconds(250), std::chrono::milliseconds(1'500)};
  std::vector<long> pauses_ms;
  for (const std::uint64_t failures : {0UL, 1UL, 2UL, 3UL, 4UL, 64UL, UINT64_MAX}) {
    pauses_ms.push_back(backoff.after(failures).count());
  }
  EXPECT_EQ(pauses_ms, (std::vector<long>{250, 250, 500, 1'000, 1'500, 1'500, 1'500}));
  EXPECT_EQ(Backoff().after(UINT64_MAX).count(), 0);
}

TEST(Retry, PausesForHalfToAllOfTheBackoff) {
  Retry retry(5, {std::chrono::milliseconds(3), std::chrono::milliseconds(100)});
  ASSERT_TRUE(retry.again());
  ASSERT_TRUE(retry.again());
  std::set<long> pauses_ms;
  for (int i = 0; i < 1000; ++i) pauses_ms.insert(retry.random_pause().count());
  EXPECT_EQ(pauses_ms, (std::set<long>{3, 4, 5, 6}));
}

TEST(Retry, RandomBackoffTakesEveryValueBelowItsLimit) {
  std::set<long> pauses_ms;
  for (int i = 0; i < 1000; ++i) pauses_ms.insert(random_backoff(4).count());
  EXPECT_EQ(pauses_ms, (std::set<long>{0, 1, 2, 3}));
}

}  // namespace
}  // namespace firn
