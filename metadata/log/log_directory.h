#pragma once

#include <cstdint>
#include <filesystem>
#include <memory>
#include <vector>

#include "firn/base/buffer.h"
#include "firn/base/result.h"

namespace firn::metadata {

/// One member's log files, by slot number: the only door of the log to a drive.
///
/// Threads: any, but calls for one slot must be serial. Durability: a completed `write` survives power loss once a
/// `sync` that started after it returns.
class LogDirectory {
 public:
  virtual ~LogDirectory() = default;
  virtual Result<std::vector<std::uint32_t>> list() = 0;
  /// Durably creates a preallocated, zero-filled file, replacing any existing one. Errc::insufficient_storage if the
  /// drive is full.
  virtual Result<> create(std::uint32_t slot, std::uint64_t file_bytes) = 0;
  virtual Result<std::uint64_t> size(std::uint32_t slot) = 0;
  virtual Result<> remove(std::uint32_t slot) = 0;
  /// Offsets, lengths and memory must be page-aligned, and the range must be within the file.
  virtual Result<> write(std::uint32_t slot, std::uint64_t offset_bytes, ByteView pages) = 0;
  virtual Result<> sync(std::uint32_t slot) = 0;
  virtual Result<> read(std::uint32_t slot, std::uint64_t offset_bytes, MutableBytes pages) = 0;
};

/// `directory` is made when it is absent. O_DIRECT where the file system takes it.
Result<std::unique_ptr<LogDirectory>> open_log_directory(const std::filesystem::path& directory);

}  // namespace firn::metadata
