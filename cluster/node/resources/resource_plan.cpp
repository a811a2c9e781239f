#include "firn/node/resources/resource_plan.h"

#include <fmt/format.h>

#include <algorithm>

namespace firn::server {
namespace {

using config::Config;

constexpr std::uint64_t kMiB = 1ULL << 20;

/// The memory at which all budgets reach their defaults.
constexpr std::uint64_t kFullBudgetsBytes = 4096 * kMiB;
/// A larger value means that neither the machine's memory nor a limit could be read.
constexpr std::uint64_t kKnownMemoryMax = 1ULL << 50;
/// Used where stacks count against a limit. The usual 8 MiB would spend 512 MiB on 64 threads.
constexpr std::uint64_t kSmallStackBytes = kMiB;
/// The buffer arena (64 MiB), the stacks of the threads that always run, and the smallest budgets.
constexpr std::uint64_t kMappableBytesMin = 256 * kMiB;
/// An io thread caches up to 8 MiB of buffers; together they get at most an eighth of the memory, or a quarter if the
/// operator asked for that many threads.
constexpr std::uint64_t kMemoryPerIoThread = 64 * kMiB;
/// An io thread has six descriptors; together they get at most a tenth of the limit.
constexpr std::uint64_t kFilesPerIoThread = 64;
/// A download beyond the read budget holds some 100 KiB.
constexpr std::uint64_t kMemoryPerConnection = 256ULL << 10;
/// io_uring starts a kernel thread for each request that blocks, and one hung drive can hold 128 of them.
constexpr std::uint64_t kTasksForIoUringMin = 128;

/// With this many io threads, sharing memory among them costs more time than it saves space.
constexpr std::uint64_t kManyThreads = 4;

std::uint64_t groups_of(const Config& config) { return config.cluster ? config.cluster->metadata_groups : 1; }

/// The threads beside the io threads and those that read and write drives.
std::uint64_t fixed_threads(const Config& config) {
  constexpr std::uint64_t kProcess = 8;  // The blocking pool, the access log, RocksDB's timer, name look-ups.
  constexpr std::uint64_t kOpeningTables =
      16;                                    // RocksDB starts them while it opens a database, and aborts if it can't.
  constexpr std::uint64_t kPerDatabase = 2;  // One flush and one compaction; each drive's index is a database.
  const std::uint64_t per_group = config.cluster ? 10 : 3;
  return kProcess + kOpeningTables + config.drives.size() * kPerDatabase +
         groups_of(config) * (kPerDatabase + per_group);
}

/// Stacks get a quarter of what can be mapped.
std::uint64_t stack_budget(const ResourceLimits& limits) { return limits.mappable_bytes / 4; }

std::uint64_t usable_memory(const ResourceLimits& limits) {
  return std::min(limits.memory_bytes, limits.mappable_bytes - stack_budget(limits));
}

Result<> check_minimum(const Config& config, const ResourceLimits& limits) {
  const std::uint64_t threads = fixed_threads(config) + config.drives.size() + 1;
  if (limits.free_tasks < threads) {
    return client_error(Errc::invalid_argument,
                        fmt::format("the task limit allows {} more threads, and {} drives need {}: raise it (pids.max "
                                    "of the cgroup, TasksMax= of systemd, ulimit -u of a shell)",
                                    limits.free_tasks, config.drives.size(), threads));
  }
  const std::uint64_t mappable = std::max(kMappableBytesMin, 2 * threads * kSmallStackBytes);
  if (limits.mappable_bytes < mappable) {
    return client_error(Errc::invalid_argument,
                        fmt::format("the memory limit leaves {} MiB, and {} drives need {} MiB: raise it (LimitDATA= "
                                    "and LimitAS= of systemd, ulimit -d and ulimit -v of a shell)",
                                    limits.mappable_bytes / kMiB, config.drives.size(), mappable / kMiB));
  }
  return {};
}

void fit_threads(Config& config, const ResourceLimits& limits, ResourcePlan& plan) {
  constexpr std::uint64_t kCallThreadsPerDrive = 5;  // Four for its directories and index, one for metadata files.
  const std::uint64_t drives = std::max<std::uint64_t>(config.drives.size(), 1);
  const std::uint64_t taken = fixed_threads(config) + drives * kCallThreadsPerDrive;
  const auto beyond_taken = [taken](std::uint64_t tasks) { return tasks - std::min(tasks, taken); };
  const std::uint64_t tasks = beyond_taken(limits.free_tasks);
  const std::uint64_t threads = std::min(tasks, beyond_taken(stack_budget(limits) / kSmallStackBytes));

  const bool given = config.io_threads > 0;
  const std::uint64_t wanted = given ? config.io_threads : limits.cpus;
  const std::uint64_t by_memory = usable_memory(limits) / kMemoryPerIoThread * (given ? 2 : 1);
  config.io_threads =
      std::max<std::uint64_t>(1, std::min({wanted, threads / 4, by_memory, limits.open_files / kFilesPerIoThread}));
  if (config.io_threads < wanted) {
    (given ? plan.warnings : plan.notes)
        .push_back(fmt::format("using {} io threads instead of {} to fit the limits on tasks, memory and open files",
                               config.io_threads, wanted));
  }

  // Each drive has two queues. Half of the remaining threads are left for bursts and for other processes.
  const std::uint64_t per_queue = (threads - std::min<std::uint64_t>(threads, config.io_threads)) / 2 / (2 * drives);
  plan.drive_threads_max = static_cast<unsigned>(std::clamp<std::uint64_t>(per_queue, 1, plan.drive_threads_max));
  if (config.io_backend == Config::IoBackend::automatic && tasks < config.io_threads + kTasksForIoUringMin) {
    config.io_backend = Config::IoBackend::threads;
    plan.notes.push_back(fmt::format(
        "the task limit allows {} more threads, too few for io_uring's workers: using a thread pool for disk I/O",
        limits.free_tasks));
  }
  if (limits.mappable_bytes != kUnlimited) plan.thread_stack_bytes = kSmallStackBytes;
}

/// Larger pools and more compactions, from a quarter of the threads that the limits leave.
void grow_pools(const Config& config, const ResourceLimits& limits, ResourcePlan& plan) {
  constexpr std::uint64_t kReadThreadsMax = 128, kMetadataJobsMax = 12;
  const std::uint64_t cores = config.io_threads;
  const PoolSizes pools{.general = std::max<std::uint64_t>(plan.pools.general, cores / 4),
                        .reads = std::clamp<std::uint64_t>(2 * cores, 4, kReadThreadsMax),
                        .long_tasks = 2};
  const std::uint64_t jobs = std::clamp<std::uint64_t>(cores / 4, 2, kMetadataJobsMax);
  const std::uint64_t allowed = std::min(limits.free_tasks, stack_budget(limits) / kSmallStackBytes);
  const std::uint64_t taken = fixed_threads(config) + cores + kTasksForIoUringMin;
  if (allowed < taken || (allowed - taken) / 4 < pools.general + pools.reads + pools.long_tasks + 2 * jobs) return;
  plan.pools = pools;
  plan.metadata_jobs = static_cast<int>(jobs);
}

/// Background work gets an eighth of the cores. Repair and moves go faster where both the cores and the drives allow.
void grow_background_work(Config& config, const ResourceLimits& limits) {
  constexpr std::uint64_t kTableJobsMax = 8, kDrivesOfDefaultRates = 6;
  Config::Tables& tables = config.tables;
  if (!config.given.table_cpu) {
    tables.cpu_percent = std::max(tables.cpu_percent, static_cast<std::uint32_t>(limits.cpus * 100 / 8));
  }
  if (!config.given.table_jobs) {
    const std::uint64_t fitting = usable_memory(limits) / 4 / std::max<std::uint64_t>(tables.worker_memory_bytes, 1);
    const std::uint64_t jobs =
        std::min({limits.cpus / 8, std::uint64_t{tables.cpu_percent} / 100, fitting, kTableJobsMax});
    tables.jobs_max = std::max(tables.jobs_max, static_cast<std::uint32_t>(jobs));
  }
  const std::uint64_t times =
      std::max<std::uint64_t>(std::min(config.drives.size() / kDrivesOfDefaultRates, limits.cpus / 4), 1);
  if (!config.given.repair_rate) config.repair_bytes_per_second *= times;
  if (!config.given.move_rate) config.move_bytes_per_second *= times;
}

/// Caches grow with the memory beyond 4 GiB. The budgets of requests also need the threads that could use them.
void grow_memory(Config& config, std::uint64_t memory, ResourcePlan& plan) {
  if (memory <= kFullBudgetsBytes || memory > kKnownMemoryMax) return;
  const std::uint64_t beyond = memory - kFullBudgetsBytes;
  if (!config.given.body_cache) config.body_cache_bytes += beyond / 8;
  if (!config.given.metadata_cache) config.metadata_cache_bytes += beyond / 8;
  plan.index_cache_bytes += beyond / 64;
  const auto grow = [&config](std::uint64_t& value, std::uint64_t share, std::uint64_t per_thread) {
    value = std::max(value, std::min(share, config.io_threads * per_thread));
  };
  if (!config.given.write_memory) grow(config.write_memory_bytes, memory / 16, 128 * kMiB);
  grow(plan.read_memory_bytes, memory / 32, 64 * kMiB);
  grow(plan.peer_response_bytes, memory / 64, 32 * kMiB);
  grow(plan.memtable_bytes, std::min(memory / 64 / groups_of(config), 512 * kMiB), 8 * kMiB);
  grow(plan.kept_buffer_bytes, memory / 32, config.io_threads >= kManyThreads ? 64 * kMiB : 0);
}

/// One for each core of a job's share of the CPU budget, as far as the workers' quarter of the memory allows.
/// Jobs can borrow three quarters of the cores, if the task limit has ample room for more workers.
std::uint32_t count_table_workers(const Config::Tables& tables, const ResourceLimits& limits,
                                  std::uint64_t borrowable) {
  constexpr std::uint64_t kWorkersMax = 16, kFreeTasksPerWorker = 128;
  const std::uint64_t borrowed = std::min(borrowable * 3 / 4, limits.free_tasks / kFreeTasksPerWorker);
  const std::uint64_t jobs = std::max(tables.jobs_max, 1U);
  const std::uint64_t cores = std::max(std::min<std::uint64_t>(tables.cpu_percent / 100, limits.cpus), borrowed);
  const std::uint64_t fitting = usable_memory(limits) / 4 / std::max<std::uint64_t>(tables.worker_memory_bytes, 1);
  return static_cast<std::uint32_t>(std::clamp<std::uint64_t>(std::min(cores, fitting) / jobs, 1, kWorkersMax));
}

/// The shares add up to some 40 %, and reach the defaults at 4 GiB. Table workers get another 25 %. The rest is for
/// connections, buffer caches, drive indexes and malloc's overhead.
void fit_memory(Config& config, std::uint64_t memory, ResourcePlan& plan) {
  bool lowered = false;
  const auto fit = [&lowered](std::uint64_t& value, std::uint64_t share, std::uint64_t least) {
    const std::uint64_t fitting = std::min(value, std::max(share, least));
    lowered |= fitting < value;
    value = fitting;
  };
  if (!config.given.write_memory) fit(config.write_memory_bytes, memory / 8, 32 * kMiB);
  if (!config.given.metadata_cache) fit(config.metadata_cache_bytes, memory / 16, 4 * kMiB);
  if (!config.given.body_cache) fit(config.body_cache_bytes, memory / 16, 0);
  if (!config.given.connections_max) fit(config.connections_max, memory / kMemoryPerConnection, 256);
  Config::Tables& tables = config.tables;
  if (!config.given.table_worker_memory) fit(tables.worker_memory_bytes, memory / 4 / tables.jobs_max, 128 * kMiB);
  fit(plan.read_memory_bytes, memory / 16, 8 * kMiB);
  fit(plan.memtable_bytes, memory / 16 / groups_of(config), 4 * kMiB);
  if (config.cluster) {
    fit(plan.peer_request_bytes, memory / 8 / std::max<std::uint64_t>(config.drives.size(), 1), 8 * kMiB);
    fit(plan.peer_response_bytes, memory / 32, 8 * kMiB);
  }
  if (lowered) {
    plan.notes.push_back(fmt::format(
        "{} MiB of memory available: write memory {} MiB, read memory {} MiB, metadata cache {} MiB, body cache {} "
        "MiB, at most {} connections, table worker {} MiB",
        memory / kMiB, config.write_memory_bytes / kMiB, plan.read_memory_bytes / kMiB,
        config.metadata_cache_bytes / kMiB, config.body_cache_bytes / kMiB, config.connections_max,
        tables.worker_memory_bytes / kMiB));
  }
  const std::uint64_t budgets_mib =
      config.write_memory_bytes / kMiB + config.metadata_cache_bytes / kMiB + config.body_cache_bytes / kMiB;
  if (budgets_mib > memory / kMiB / 4 * 3) {
    plan.warnings.push_back(
        fmt::format("write-memory, metadata-cache and body-cache add up to {} MiB, and {} MiB of memory are available: "
                    "the process may run out of memory. Lower these settings or raise the limit",
                    budgets_mib, memory / kMiB));
  }
  const std::uint64_t workers_mib = tables.worker_memory_bytes / kMiB * tables.jobs_max;
  if (workers_mib > memory / kMiB / 2) {
    plan.warnings.push_back(
        fmt::format("table workers may use {} MiB, and {} MiB of memory are available: compaction may run out of "
                    "memory. Lower table-jobs or table-worker-memory, or raise the limit",
                    workers_mib, memory / kMiB));
  }
}

}  // namespace

int count_malloc_arenas(const Config& config, const ResourceLimits& limits) {
  constexpr std::uint64_t kOtherBusyThreads = 8;  // Apply, the log, Raft and gRPC.
  const std::uint64_t wanted = config.io_threads > 0 ? config.io_threads : limits.cpus;
  const std::uint64_t threads = std::min(wanted, limits.memory_bytes / kMemoryPerIoThread);
  // An arena maps 64 MiB at once.
  const bool is_small = limits.memory_bytes < kFullBudgetsBytes / 2 || limits.mappable_bytes != kUnlimited;
  return is_small || threads < kManyThreads ? 2 : static_cast<int>(threads + kOtherBusyThreads);
}

Result<ResourcePlan> fit_to_limits(Config& config, const ResourceLimits& limits) {
  if (auto enough = check_minimum(config, limits); !enough) return std::move(enough).error();
  ResourcePlan plan;
  fit_threads(config, limits, plan);
  grow_pools(config, limits, plan);
  grow_background_work(config, limits);
  fit_memory(config, usable_memory(limits), plan);
  grow_memory(config, usable_memory(limits), plan);
  if (!config.given.table_cpu) plan.table_borrowable_cores = static_cast<std::uint32_t>(limits.cpus);
  plan.table_workers = count_table_workers(config.tables, limits, plan.table_borrowable_cores);
  return plan;
}

}  // namespace firn::server
