#pragma once

#include <sys/types.h>

#include <chrono>
#include <cstdint>

#include "firn/base/result.h"
#include "firn/iceberg/worker_options.h"

/// The system calls that start, measure and reap a worker process.
namespace firn::iceberg {

/// The caller owns the descriptors and must reap the process.
struct Child {
  pid_t pid = 0;
  int socket = -1;
  int errors = -1;  ///< The process's standard error. Does not block.
};

/// Blocks. The process gets no variable and no descriptor of the server. Errc::internal with a reason for operators.
Result<Child> spawn_worker(const WorkerOptions& options);

struct Exit {
  int status = 0;  ///< As from waitpid.
  std::chrono::nanoseconds cpu{};
};
/// Blocks until the process has ended.
Exit reap(pid_t pid);

/// Zero if unknown.
std::chrono::nanoseconds cpu_time(pid_t pid);
/// Zero if unknown.
std::int64_t peak_resident_bytes(pid_t pid);

}  // namespace firn::iceberg
