#pragma once

#include <cstdint>

#include "firn/node/resources/cgroup_limits.h"

namespace firn::server {

/// The resources that this process may use, by its cgroups, its rlimits and the machine.
struct ResourceLimits {
  std::uint64_t memory_bytes = kUnlimited;  ///< Resident memory: the cgroup's limit, or the machine's RAM.
  /// Memory that can still be mapped under RLIMIT_DATA and RLIMIT_AS. Thread stacks count in full, used or not.
  std::uint64_t mappable_bytes = kUnlimited;
  std::uint64_t cpus = 1;                 ///< By affinity and CPU quota.
  std::uint64_t free_tasks = kUnlimited;  ///< Threads that can still be started under pids.max and RLIMIT_NPROC.
  std::uint64_t open_files = kUnlimited;
};

ResourceLimits read_resource_limits();

/// Sets the stack size of the threads that start from now on, those of libraries included.
void set_thread_stack_bytes(std::uint64_t bytes);

}  // namespace firn::server
