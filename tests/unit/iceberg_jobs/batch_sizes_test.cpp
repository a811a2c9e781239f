#include "batch_sizes.h"

#include "firn/iceberg/share_board.h"
#include "model_table.h"

namespace firn::iceberg::compaction {
namespace {

Plan plan_partitions(ModelTable& table, int partitions, int files, std::int64_t bytes) {
  table.append(0);
  for (int i = 0; i < partitions * files; ++i) table.add_file(static_cast<std::uint64_t>(i / files), bytes);
  table.options.method = CompactionMethod::rewrite;
  return table.plan(true);
}

TEST(CompactionShares, AreNotMadeOfLittleWork) {
  ModelTable table;
  const Plan plan = plan_partitions(table, 20, 10, 1000);
  EXPECT_TRUE(first_shares(plan.bins, plan.limits, 1).empty());
}

TEST(CompactionShares, AreConsecutiveAndGiveEachWorkerABin) {
  ModelTable table;
  const Plan plan = plan_partitions(table, 200, 10, 25 << 20);
  EXPECT_EQ(first_batch(plan.bins, plan.limits, 1).size(), 3U);
  EXPECT_EQ(first_batch(plan.bins, plan.limits, 6).size(), 7U);
  const std::vector<Share> shares = first_shares(plan.bins, plan.limits, 6);
  ASSERT_EQ(shares.size(), ShareBoard::kSharesMax);
  for (std::size_t i = 0; i < shares.size(); ++i) {
    EXPECT_EQ(shares[i].bins.data(), &plan.bins[6 * i]);
    EXPECT_EQ(shares[i].bins.size(), 6U);
  }
}

TEST(CompactionShares, KeepTheLimitsOnTheFilesOfAShareAndOfACommit) {
  ModelTable table;
  const Plan plan = plan_partitions(table, 12, 2000, 1000);
  const std::vector<Share> shares = first_shares(plan.bins, plan.limits, 16);
  EXPECT_EQ(shares.size(), 5U);
  for (const Share& share : shares) EXPECT_EQ(sum_inputs(share.bins).files, kBinFilesMax);
}

}  // namespace
}  // namespace firn::iceberg::compaction
