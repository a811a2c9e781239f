#include <gtest/gtest.h>

#include "firn/iceberg/reachable_set.h"
#include "firn/iceberg/s3_path.h"
#include "pending_tables.h"

namespace firn::iceberg {
namespace {

using namespace std::chrono_literals;

TEST(S3Path, TreatsTheThreeSchemesAlike) {
  for (const char* path : {"s3://lake/t/a b%20#?", "s3a://lake/t/a b%20#?", "S3N://lake/t/a b%20#?"}) {
    EXPECT_EQ(key_in("lake", path), "t/a b%20#?") << path;
  }
  EXPECT_EQ(key_in("lake", "s3://lake"), "");
}

TEST(S3Path, OtherPathsAreOutsideTheBucket) {
  for (const char* path : {"", "/path/to/data-a.parquet", "gs://lake/a", "s3://lake2/a", "s3://lak/e/a", "s3:/lake/a",
                           "s3:///lake/a", "file://lake/a"}) {
    EXPECT_EQ(key_in("lake", path), std::nullopt) << path;
  }
}

TEST(ReachableSet, ExcludesEachUnreachableKeyInExactlyOnePass) {
  constexpr int kKeys = 20'000;  // The even ones are reachable.
  for (const std::size_t capacity : {1'000, 100'000}) {
    std::vector<int> excluded(kKeys);
    int passes = 0;
    for (std::optional<ReachableSet> set(std::in_place, capacity, 7); set; set = set->next(), ++passes) {
      for (int i = 0; i < 2 * kKeys; i += 2) set->add(std::to_string(i % kKeys));
      set->sort();
      for (int i = 0; i < kKeys; ++i) excluded[i] += set->excludes(std::to_string(i));
    }
    for (int i = 0; i < kKeys; ++i) ASSERT_EQ(excluded[i], i % 2) << i;
    EXPECT_TRUE(capacity > kKeys ? passes == 1 : passes >= 10 && passes <= 15) << passes;
  }
}

class Schedule : public testing::Test {
 protected:
  bool due_at(std::chrono::seconds time) {
    const bool due = schedule_.is_due(table_, PendingSchedule::TimePoint(time));
    schedule_.end_pass();
    return due;
  }

  PendingSchedule schedule_;
  metadata::Table table_{.unsettled = 1};
};

TEST_F(Schedule, WaitsUntilAnUnsettledTableIsQuiet) {
  EXPECT_FALSE(due_at(0s));
  ++table_.unsettled;
  EXPECT_FALSE(due_at(20s));
  EXPECT_FALSE(due_at(49s));
  EXPECT_TRUE(due_at(50s));
}

TEST_F(Schedule, ReleasesABusyTableEveryFifteenMinutes) {
  int releases = 0;
  for (auto time = 0s; time < 1h; time += 10s, ++table_.unsettled) releases += due_at(time);
  EXPECT_EQ(releases, 3);
}

TEST_F(Schedule, BacksOffAfterFailuresUntilTheTableIsDropped) {
  table_.fully_pinned = false;
  EXPECT_TRUE(due_at(0s));
  schedule_.record_failure(table_, {});
  schedule_.record_failure(table_, {});
  EXPECT_FALSE(due_at(3s));
  EXPECT_TRUE(due_at(4s));
  schedule_.record_failure(table_, PendingSchedule::TimePoint(4s));
  table_.state = metadata::TableState::dropped;
  EXPECT_TRUE(due_at(5s));
}

}  // namespace
}  // namespace firn::iceberg
