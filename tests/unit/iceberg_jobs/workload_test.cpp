#include "workload.h"

#include <gmock/gmock.h>

namespace firn::iceberg {
namespace {

constexpr std::uint64_t kTime = 1, kCustomer = 2, kTableKibibytes = 1000 << 20;

ScanShape scans(std::uint64_t count, std::uint64_t per_mille, std::vector<std::uint64_t> equalities,
                std::vector<std::uint64_t> ranges = {}) {
  return {std::move(equalities), std::move(ranges), count * kScanWeight, count * per_mille * (kTableKibibytes / 1000),
          count * kTableKibibytes};
}

Workload workload(std::vector<ScanShape> shapes) { return {std::move(shapes), 1024.0 * kTableKibibytes, 256 << 20}; }

std::optional<ColumnIds> best(const Workload& all) {
  return all.best_order({{kTime}, {kCustomer}, {kTime, kCustomer}});
}

TEST(ClusterChoice, WaitsUntilTheSavingPaysForASort) {
  EXPECT_EQ(best(workload({scans(10, 1000, {kCustomer})})), std::nullopt);
  EXPECT_EQ(best(workload({scans(11, 1000, {kCustomer})})), ColumnIds{kCustomer});
}

TEST(ClusterChoice, KeepsTheOrderOfArrivalThatMostScansUse) {
  EXPECT_EQ(best(workload({scans(900, 1, {}, {kTime}), scans(100, 1000, {kCustomer})})), std::nullopt);
  EXPECT_EQ(best(workload({scans(100, 1, {}, {kTime}), scans(100, 1000, {kCustomer})})), (ColumnIds{kTime, kCustomer}));
}

TEST(ClusterChoice, KnowsThatPartitionsSurviveASort) {
  Workload daily = workload({scans(900, 10, {}, {kTime}), scans(100, 1000, {kCustomer})});
  daily.partitions = 100;
  daily.partition_columns = {kTime};
  EXPECT_EQ(best(daily), ColumnIds{kCustomer});
}

TEST(ClusterChoice, ComparesEnoughScansOfKnownShapes) {
  const std::vector before{scans(1, 10, {}, {kTime}), scans(100, 1000, {kCustomer})};
  EXPECT_FALSE(workload({scans(19, 1000, {}, {kTime}), scans(50, 1000, {3})}).compare_with(before));
  const auto compared =
      workload({scans(100, 1000, {}, {kTime}), scans(1, 0, {kCustomer})}).compare_with(before).value();
  EXPECT_NEAR(compared.ratio, 50, 0.01);
  EXPECT_EQ(compared.worst_column, kTime);
}

}  // namespace
}  // namespace firn::iceberg
