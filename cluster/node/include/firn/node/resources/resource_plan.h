#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "firn/base/buffer.h"
#include "firn/base/runtime.h"
#include "firn/config/config.h"
#include "firn/node/resources/resource_limits.h"

namespace firn::server {

/// Memory budgets and thread counts that fit the process's limits, for the parts that have no setting.
struct ResourcePlan {
  std::uint64_t read_memory_bytes = 256ULL << 20;  ///< Read-ahead of all downloads.
  std::uint64_t memtable_bytes = 64ULL << 20;      ///< Per metadata group.
  std::uint64_t peer_request_bytes = 32ULL << 20;  ///< Requests of other nodes, for each drive.
  std::uint64_t peer_response_bytes = 128ULL << 20;
  std::uint64_t index_cache_bytes = 16ULL << 20;  ///< Shared by all drives' indexes.
  std::uint64_t kept_buffer_bytes = Buffer::kSharedBytesMax;
  PoolSizes pools = {};
  int metadata_jobs = 2;                               ///< RocksDB's flushes and compactions at once.
  unsigned drive_threads_max = 16;                     ///< See volume::DiskOptions.
  std::uint64_t thread_stack_bytes = 0;                ///< 0: the system's default.
  std::uint32_t table_workers = 1;                     ///< Processes of each table job.
  std::uint32_t table_borrowable_cores = 0;            ///< See iceberg::SchedulerOptions.
  std::vector<std::string> notes = {}, warnings = {};  ///< For the log.
};

/// glibc gives each thread its own arena, which stays at its peak size. With fewer arenas than busy threads, the
/// threads contend for locks.
int count_malloc_arenas(const config::Config& config, const ResourceLimits& limits);

/// Raises or lowers the defaults in `config` to fit `limits`, and resolves `io_threads`. Memory sizes that the operator
/// set are kept, with a warning if they do not fit. Errc::invalid_argument if the limits are too low to run at all.
Result<ResourcePlan> fit_to_limits(config::Config& config, const ResourceLimits& limits);

}  // namespace firn::server
