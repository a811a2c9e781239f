#pragma once

#include <chrono>
#include <cstdint>
#include <filesystem>

namespace firn::iceberg {

struct WorkerOptions {
  std::filesystem::path program;  ///< Empty: firn-table-worker, found relative to this executable.
  std::uint64_t memory_bytes = std::uint64_t{512} << 20;
  std::uint32_t processes_max = 1;  ///< Per job.
  /// A process that neither sends nor receives for this long is killed.
  std::chrono::milliseconds stall_timeout = std::chrono::minutes(5);
};

}  // namespace firn::iceberg
