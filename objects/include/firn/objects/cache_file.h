#pragma once

#include <cstddef>
#include <cstdint>
#include <memory>
#include <mutex>
#include <optional>
#include <vector>

#include "firn/base/buffer.h"

namespace firn::objects {

/// Slots of equal size in memory files, so that sendfile can send them without a copy. The files are mapped read-only
/// one after another. There are several because a write or a hole takes its file's lock.
///
/// A socket keeps referring to a slot's pages after sendfile has returned. So a slot is written only once: releasing
/// it punches a hole, and its next user gets new pages.
///
/// Threads: any. Memory: the slots in use.
class CacheFile {
 public:
  /// Null if the process may not create or map such files, or if they would get huge pages.
  static std::unique_ptr<CacheFile> create(std::size_t slot_bytes, std::size_t slots);
  ~CacheFile();
  CacheFile(const CacheFile&) = delete;
  CacheFile& operator=(const CacheFile&) = delete;

  /// Null if no slot is free.
  const std::byte* take();
  /// Copies `bytes` to a position in a slot. False if there is no memory.
  [[nodiscard]] bool write(const std::byte* position, ByteView bytes);
  void release(const std::byte* slot);

 private:
  CacheFile(std::size_t slot_bytes, std::size_t slots);
  bool map_files();

  const std::size_t slot_bytes_, slots_;
  const std::size_t files_, file_bytes_;
  std::vector<int> descriptors_;
  std::byte* mapping_ = nullptr;
  bool registered_ = false;
  std::mutex mutex_;
  std::size_t slots_used_ = 0;              // GUARDED_BY(mutex_): how many were ever taken.
  std::vector<const std::byte*> released_;  // GUARDED_BY(mutex_)
};

struct FilePosition {
  int descriptor = -1;
  std::uint64_t offset = 0;
};

/// Set if the bytes are in a slot of the process's first CacheFile. Valid as long as the bytes are. Any thread.
std::optional<FilePosition> position_in_cache_file(ByteView bytes);

}  // namespace firn::objects
