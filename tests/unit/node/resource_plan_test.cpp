#include "firn/node/resources/resource_plan.h"

#include <gtest/gtest.h>

namespace firn::server {
namespace {

using config::Config;

constexpr std::uint64_t kMiB = 1 << 20;

Config defaults() {
  Config config;
  config.drives.resize(6);
  config.write_memory_bytes = 512 * kMiB;
  config.metadata_cache_bytes = config.body_cache_bytes = 256 * kMiB;
  config.connections_max = 16'384;
  return config;
}

TEST(ResourcePlan, KeepsTheDefaultsFromFourGiBOn) {
  Config config = defaults();
  const auto plan = fit_to_limits(config, {.memory_bytes = 4096 * kMiB, .cpus = 16});
  ASSERT_TRUE(plan);
  EXPECT_EQ(config.write_memory_bytes, 512 * kMiB);
  EXPECT_EQ(config.connections_max, 16'384U);
  EXPECT_EQ(config.io_threads, 16U);
  EXPECT_EQ(config.io_backend, Config::IoBackend::automatic);
  EXPECT_EQ(plan->thread_stack_bytes, 0U);
  EXPECT_TRUE(plan->notes.empty() && plan->warnings.empty());
}

TEST(ResourcePlan, GivesTheBodyCacheAnEighthOfTheMemoryBeyondFourGiB) {
  Config config = defaults();
  ASSERT_TRUE(fit_to_limits(config, {.memory_bytes = 12 * 1024 * kMiB}));
  EXPECT_EQ(config.body_cache_bytes, (256 + 1024) * kMiB);

  config = defaults();
  ASSERT_TRUE(fit_to_limits(config, {}));
  EXPECT_EQ(config.body_cache_bytes, 256 * kMiB);
}

TEST(ResourcePlan, GrowsWithALargeMachine) {
  constexpr std::uint64_t kGiB = 1024 * kMiB;
  Config config = defaults();
  config.drives.resize(24);
  config.tables = {.cpu_percent = 50, .worker_memory_bytes = 512 * kMiB};
  config.repair_bytes_per_second = config.move_bytes_per_second = 100;
  config.given.move_rate = true;
  const ResourceLimits limits{.memory_bytes = 256 * kGiB, .cpus = 64};
  EXPECT_EQ(count_malloc_arenas(config, limits), 72);
  const ResourcePlan plan = fit_to_limits(config, limits).value();
  EXPECT_EQ(config.write_memory_bytes, 8 * kGiB);
  EXPECT_EQ(plan.read_memory_bytes, 4 * kGiB);
  EXPECT_GT(config.metadata_cache_bytes, 31 * kGiB);
  EXPECT_EQ(plan.memtable_bytes, 512 * kMiB);
  EXPECT_EQ(plan.pools.reads, 128U);
  EXPECT_EQ(plan.pools.general, 16U);
  EXPECT_EQ(plan.metadata_jobs, 12);
  EXPECT_EQ(config.tables.jobs_max, 8U);
  EXPECT_EQ(config.tables.cpu_percent, 800U);
  EXPECT_EQ(config.repair_bytes_per_second, 400U);
  EXPECT_EQ(config.move_bytes_per_second, 100U);
  EXPECT_TRUE(plan.warnings.empty());
}

TEST(ResourcePlan, KeepsOnePoolAndTwoArenasUnderTightLimits) {
  Config config = defaults();
  EXPECT_EQ(count_malloc_arenas(config, {.memory_bytes = 512 * kMiB, .cpus = 96}), 2);
  EXPECT_EQ(count_malloc_arenas(config, {.mappable_bytes = 8192 * kMiB, .cpus = 96}), 2);
  const ResourcePlan plan = fit_to_limits(config, {.cpus = 96, .free_tasks = 256}).value();
  EXPECT_EQ(plan.pools.reads + plan.pools.long_tasks, 0U);
  EXPECT_EQ(plan.metadata_jobs, 2);
}

TEST(ResourcePlan, BudgetsLessThanHalfOfASmallLimit) {
  for (const ResourceLimits limits : {ResourceLimits{.memory_bytes = 512 * kMiB, .cpus = 96},
                                      ResourceLimits{.mappable_bytes = 512 * kMiB, .cpus = 96}}) {
    Config config = defaults();
    const auto plan = fit_to_limits(config, limits);
    ASSERT_TRUE(plan);
    EXPECT_LT(config.write_memory_bytes + config.metadata_cache_bytes + config.body_cache_bytes +
                  plan->read_memory_bytes + plan->memtable_bytes,
              256 * kMiB);
    EXPECT_LE(config.io_threads, 8U);
    EXPECT_LE(config.connections_max, 2048U);
    EXPECT_EQ(plan->thread_stack_bytes != 0, limits.mappable_bytes != kUnlimited);
  }
}

TEST(ResourcePlan, SharesAQuarterOfTheMemoryAmongTheTableWorkers) {
  Config config = defaults();
  config.tables = {.jobs_max = 2, .worker_memory_bytes = 512 * kMiB};
  ASSERT_TRUE(fit_to_limits(config, {.memory_bytes = 2048 * kMiB}));
  EXPECT_EQ(config.tables.worker_memory_bytes, 256 * kMiB);

  config.given.table_worker_memory = true;
  EXPECT_EQ(fit_to_limits(config, {.memory_bytes = 512 * kMiB}).value().warnings.size(), 1U);
  EXPECT_EQ(config.tables.worker_memory_bytes, 256 * kMiB);
}

TEST(ResourcePlan, GivesATableJobAWorkerForEachCoreOfItsBudgetThatFitsInMemory) {
  const auto workers = [](std::uint32_t cpu_percent, std::uint32_t jobs, std::uint64_t memory_mib) {
    Config config = defaults();
    config.tables = {.jobs_max = jobs, .cpu_percent = cpu_percent, .worker_memory_bytes = 512 * kMiB};
    config.given.table_cpu = true;
    return fit_to_limits(config, {.memory_bytes = memory_mib * kMiB, .cpus = 8}).value().table_workers;
  };
  EXPECT_EQ(workers(50, 1, 65'536), 1U);
  EXPECT_EQ(workers(600, 2, 65'536), 3U);
  EXPECT_EQ(workers(6400, 1, 65'536), 8U);
  EXPECT_EQ(workers(6400, 1, 4096), 2U);
}

TEST(ResourcePlan, LendsIdleCoresToTableJobsWithinTheMemoryUnlessTheirBudgetIsSet) {
  const auto cores_and_workers = [](bool is_given, std::uint64_t memory_mib) {
    Config config = defaults();
    config.tables = {.cpu_percent = 200, .worker_memory_bytes = 512 * kMiB};
    config.given.table_cpu = is_given;
    const ResourcePlan plan = fit_to_limits(config, {.memory_bytes = memory_mib * kMiB, .cpus = 16}).value();
    return std::pair(plan.table_borrowable_cores, plan.table_workers * config.tables.jobs_max);
  };
  EXPECT_EQ(cores_and_workers(false, 65'536), std::pair(16U, 12U));
  EXPECT_EQ(cores_and_workers(false, 8192), std::pair(16U, 4U));
  EXPECT_EQ(cores_and_workers(true, 65'536), std::pair(0U, 2U));
}

TEST(ResourcePlan, KeepsAnExplicitSizeAndWarnsIfItDoesNotFit) {
  Config config = defaults();
  config.given.write_memory = true;
  const auto plan = fit_to_limits(config, {.memory_bytes = 512 * kMiB});
  ASSERT_TRUE(plan);
  EXPECT_EQ(config.write_memory_bytes, 512 * kMiB);
  EXPECT_EQ(config.body_cache_bytes, 32 * kMiB);
  EXPECT_EQ(plan->warnings.size(), 1U);
}

TEST(ResourcePlan, LowersEvenAnExplicitThreadCountToTheTaskLimit) {
  Config config = defaults();
  config.io_threads = 96;
  const auto plan = fit_to_limits(config, {.free_tasks = 128});
  ASSERT_TRUE(plan);
  EXPECT_LT(config.io_threads + 6 * 2 * plan->drive_threads_max, 64U);
  EXPECT_EQ(config.io_backend, Config::IoBackend::threads);
  EXPECT_EQ(plan->warnings.size(), 1U);
}

TEST(ResourcePlan, RejectsLimitsThatAreTooLowAndNamesThem) {
  Config config = defaults();
  EXPECT_NE(fit_to_limits(config, {.free_tasks = 20}).error().message.find("pids.max"), std::string::npos);
  EXPECT_NE(fit_to_limits(config, {.mappable_bytes = 100 * kMiB}).error().message.find("ulimit -d"), std::string::npos);
}

}  // namespace
}  // namespace firn::server
