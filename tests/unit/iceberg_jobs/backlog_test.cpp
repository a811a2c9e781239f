#include "backlog.h"

#include <gmock/gmock.h>

namespace firn::iceberg {
namespace {

/// For backlogs in GiB, twice a day at a speed of 1 GiB a minute: a "!" for each that has a warning.
std::string backlog_warnings(std::initializer_list<std::uint64_t> sizes) {
  BacklogRecord record;
  note_batch(record, {.bytes = 1 << 30}, std::chrono::minutes(1));
  std::string warnings;
  UnixMs now = 0;
  for (const std::uint64_t size : sizes) {
    note_backlog(record, {.bytes = size << 30}, now += 12 * 3'600'000, std::chrono::days(1));
    warnings += has_grown_for_a_day(record) ? '!' : '.';
  }
  return warnings;
}

TEST(TableBacklog, WarnsAfterADayOfGrowthAlsoThroughADip) {
  EXPECT_EQ(backlog_warnings({20, 30, 40, 35, 50}), "..!!!");
}

TEST(TableBacklog, StopsWarningAfterADayOfDeclineOrWhenCleared) {
  EXPECT_EQ(backlog_warnings({20, 30, 90, 80, 70, 60, 50}), "..!!...");
  EXPECT_EQ(backlog_warnings({20, 30, 90, 0}), "..!.");
}

TEST(TableBacklog, IgnoresOneThatIsSmallConstantOrClearedDaily) {
  EXPECT_EQ(backlog_warnings({1, 2, 4, 6, 9}), ".....");
  EXPECT_EQ(backlog_warnings({50, 50, 50, 50}), "....");
  EXPECT_EQ(backlog_warnings({50, 0, 60, 0, 70}), ".....");
}

TEST(TableBacklog, TakesItsTimeFromTheRecentBatches) {
  BacklogRecord record;
  const Backlog batch{100, 1 << 30}, backlog{1000, std::uint64_t{10} << 30};
  EXPECT_EQ(time_to_clear(record, backlog), std::nullopt);
  note_batch(record, batch, std::chrono::seconds(60));
  EXPECT_NEAR(time_to_clear(record, backlog).value().count(), 600, 1);
  for (int i = 0; i < 20; ++i) note_batch(record, batch, std::chrono::seconds(15));
  EXPECT_NEAR(time_to_clear(record, backlog).value().count(), 150, 2);
}

}  // namespace
}  // namespace firn::iceberg
