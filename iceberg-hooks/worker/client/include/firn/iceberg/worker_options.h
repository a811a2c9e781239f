#pragma once

#include <cstdint>
#include <filesystem>

namespace firn::iceberg {

struct WorkerOptions {
  std::filesystem::path program;  ///< Empty: firn-table-worker, found relative to this executable.
  std::uint64_t memory_bytes = std::uint64_t{512} << 20;
};

}  // namespace firn::iceberg
