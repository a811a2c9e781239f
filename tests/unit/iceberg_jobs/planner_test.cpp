#include "model_table.h"

namespace firn::iceberg::compaction {
namespace {

TEST(CompactionPlan, NeedsTenSmallFilesOrTwoAtRest) {
  ModelTable table;
  table.append(9);
  table.now += 10 * kMinute;
  EXPECT_EQ(table.plan().due_again, kMidnight + 300 * kMinute);
  EXPECT_FALSE(table.plan().due());
  EXPECT_TRUE(table.plan(true).due());
  table.now = kMidnight + 300 * kMinute;
  EXPECT_EQ(table.plan().bins.at(0).size(), 9U);
}

TEST(CompactionPlan, WaitsForThePauseOfALoneWriterAndWorksAheadOfAStream) {
  ModelTable table;
  table.append(10);
  const Plan held = table.plan();
  EXPECT_FALSE(held.due());
  EXPECT_EQ(held.held_files, 10U);
  EXPECT_EQ(held.due_again, table.now + 4 * kMinute);
  table.now += 10 * kSecond;
  table.append();
  EXPECT_TRUE(table.plan().due());
}

TEST(CompactionPlan, AQuietPeriodHoldsOnlyItsPartitionAndForAtMostAnHour) {
  ModelTable table;
  table.options.writer_pause = {};
  table.append(10, 1);
  table.append(10, 2);
  for (int minutes = 0; minutes < 60; minutes += 10, table.now += 10 * kMinute) {
    table.overwrite(1);
    EXPECT_EQ(table.plan().bins.size(), 1U) << minutes;
  }
  EXPECT_EQ(table.plan().bins.size(), 2U);
}

void check_bins(const Plan& plan, std::int64_t held) {
  IdSet inputs;
  for (const Bin& bin : plan.bins) {
    EXPECT_GE(bin.size(), 2U);
    EXPECT_LE(sum_of(files_of(bin), &LiveFile::size_bytes), plan.limits.bytes);
    for (const LiveFile* file : files_of(bin)) {
      EXPECT_TRUE(inputs.insert(file->id).second);
      EXPECT_EQ(file->partition, bin.front().file->partition);
      EXPECT_GT(file->file_sequence_number, held);
    }
  }
  EXPECT_TRUE(plan.held_files == 0 || plan.due_again);
}

TEST(CompactionPlan, TakesNoHeldFileAndComesToRest) {
  std::size_t bins = 0, held_files = 0;
  for_seeds(300, [&](const auto& below) {
    ModelTable table;
    std::int64_t held = -1;
    for (int commits = 1 + below(40); commits > 0; --commits) {
      table.append(1 + below(8), static_cast<std::uint64_t>(below(3)), std::int64_t{100} << below(22));
      if (below(30) == 0 && table.see(Sighting::Kind::row_scan)) held = table.sequence_number;
    }
    table.now += (5 + below(350)) * kMinute;
    for (int rounds = 0;; ++rounds) {
      const Plan plan = table.plan();
      check_bins(plan, held);
      bins += plan.bins.size();
      held_files += plan.held_files;
      if (!plan.due()) break;
      ASSERT_LT(rounds, 8);
      table.compact(plan.bins);
    }
  });
  EXPECT_GT(std::min(bins, held_files), 300U);
}

}  // namespace
}  // namespace firn::iceberg::compaction
