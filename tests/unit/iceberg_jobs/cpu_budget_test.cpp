#include <gmock/gmock.h>

#include <sstream>

#include "run_control.h"

namespace firn::iceberg {
namespace {

/// A node with a budget of two cores.
struct BudgetedNode {
  explicit BudgetedNode(std::uint32_t borrowable) : budget(200, borrowable, [this](auto) { return sample; }) {
    budget.update(sample.time);
  }

  /// The budget after a second with `available` cores, of which `serving` served requests.
  std::uint32_t after(int available, int serving) {
    sample.time += std::chrono::seconds(1);
    sample.available += std::chrono::seconds(available);
    sample.server += std::chrono::seconds(serving);
    return budget.update(sample.time);
  }

  CpuSample sample;
  CpuBudget budget;
};

TEST(TableCpuBudget, BorrowsIdleCoresAndReturnsThemToRequests) {
  BudgetedNode node(16);
  EXPECT_EQ(node.after(16, 0), 1200U);
  node.budget.charge(std::chrono::seconds(12), node.sample.time);
  EXPECT_EQ(node.budget.resume_at(), node.sample.time);
  EXPECT_EQ(node.after(10, 6), 600U);
  EXPECT_EQ(node.after(1, 15), 200U);
  node.budget.charge(std::chrono::seconds(12), node.sample.time);
  EXPECT_EQ(node.budget.resume_at(), node.sample.time + std::chrono::seconds(4));
}

TEST(TableCpuBudget, YieldsToOtherProgramsAndStaysWithinAQuota) {
  EXPECT_EQ(BudgetedNode(16).after(3, 0), 200U);
  EXPECT_EQ(BudgetedNode(16).after(90, 6), 600U);
}

TEST(TableCpuBudget, IsALimitIfTheOperatorHasSetIt) { EXPECT_EQ(BudgetedNode(0).after(16, 0), 200U); }

TEST(TableCpuBudget, CountsTheIdleAndNiceTimeOfItsOwnCores) {
  std::istringstream stat("cpu  9 900 9 900 9 0\ncpu0 1 100 1 200 50 0\ncpu1 1 400 1 800 1 0\nintr 1 2 3 4\n");
  cpu_set_t cores;
  CPU_ZERO(&cores);
  CPU_SET(0, &cores);
  EXPECT_EQ(sum_available_time(stat, cores), std::chrono::seconds(3));
  EXPECT_GT(read_cpu_sample({}).available.count(), 0);
}

}  // namespace
}  // namespace firn::iceberg
