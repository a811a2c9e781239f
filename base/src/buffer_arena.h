#pragma once

#include <cstddef>
#include <map>
#include <mutex>
#include <optional>

#include "firn/base/buffer.h"

namespace firn {

/// The arena for large buffers: `Buffer::kRegions` regions at fixed addresses, so that they are registered with the
/// kernel only once.
///
/// Threads: any. Memory: address space is taken at once, memory when it is first touched; none is given back.
class BufferArena {
 public:
  BufferArena();
  BufferArena(const BufferArena&) = delete;
  BufferArena& operator=(const BufferArena&) = delete;

  /// Allocates contiguous pages within one region. Null if no region has enough.
  std::byte* take(std::size_t bytes);
  /// Whether it was the arena's.
  bool give(std::byte* memory, std::size_t bytes);
  std::optional<std::size_t> region_of(const std::byte* memory) const;
  MutableBytes region(std::size_t index) const;

 private:
  using FreeRuns =
      std::map<std::size_t, std::size_t>;  // Bytes by offset. None spans two regions, none touches another.
  void merge_with_next(FreeRuns::iterator run);

  std::mutex mutex_;
  std::byte* base_ = nullptr;  // Null if the mapping failed. All allocations then fail.
  FreeRuns free_;
};

}  // namespace firn
