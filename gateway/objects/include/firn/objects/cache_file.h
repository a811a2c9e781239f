#pragma once

#include <cstddef>
#include <cstdint>
#include <memory>
#include <mutex>
#include <optional>
#include <vector>

#include "firn/base/buffer.h"

namespace firn::objects {

/// Slots of equal size in a mapped memory file, so that sendfile can send them without a copy.
///
/// A socket keeps referring to a slot's pages after sendfile has returned. So a slot is written only once: releasing
/// it punches a hole, and its next user gets new pages.
///
/// Threads: any. Memory: the slots in use.
class CacheFile {
 public:
  /// Null if the process may not create or map such a file.
  static std::unique_ptr<CacheFile> create(std::size_t slot_bytes, std::size_t slots);
  ~CacheFile();
  CacheFile(const CacheFile&) = delete;
  CacheFile& operator=(const CacheFile&) = delete;

  /// Null if no slot or no memory is free.
  std::byte* take();
  void release(std::byte* slot);

 private:
  CacheFile(int descriptor, MutableBytes mapping, std::size_t slot_bytes);

  const int descriptor_;
  const MutableBytes mapping_;
  const std::size_t slot_bytes_;
  bool registered_ = false;
  std::mutex mutex_;
  std::size_t never_used_ = 0;        // GUARDED_BY(mutex_): the offset of the first such slot.
  std::vector<std::byte*> released_;  // GUARDED_BY(mutex_)
};

struct FilePosition {
  int descriptor = -1;
  std::uint64_t offset = 0;
};

/// Set if the bytes are in a slot of the process's first CacheFile. Valid as long as the bytes are. Any thread.
std::optional<FilePosition> position_in_cache_file(ByteView bytes);

}  // namespace firn::objects
