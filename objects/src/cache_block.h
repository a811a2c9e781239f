#pragma once

#include <atomic>
#include <cstddef>
#include <cstdint>
#include <memory>

#include "firn/base/buffer.h"
#include "firn/base/ids.h"
#include "firn/objects/cache_file.h"

namespace firn::objects {

/// The cache divides each extent into blocks of this size. The last one may be shorter.
inline constexpr std::uint64_t kCacheBlockBytes = 256 * 1024;

/// Block number `index` of an extent.
struct BlockKey {
  ExtentId extent;
  std::uint64_t index = 0;
  friend bool operator==(const BlockKey&, const BlockKey&) = default;

  /// All bits are mixed, although extent ids and indexes are consecutive.
  std::uint64_t hash() const {
    std::uint64_t bits = (extent.lease.value * 0x9E3779B97F4A7C15ULL + extent.counter) * 0xBF58476D1CE4E5B9ULL + index;
    bits = (bits ^ bits >> 31) * 0x94D049BB133111EBULL;
    return bits ^ bits >> 29;
  }
};

/// Bounds the memory of all blocks, including those that the cache has evicted and a slow reader still holds.
///
/// Threads: any.
class BlockMemory {
 public:
  explicit BlockMemory(std::uint64_t bytes_max)
      : bytes_max_(bytes_max), file_(CacheFile::create(kCacheBlockBytes, bytes_max / kCacheBlockBytes)) {}

 private:
  friend class CacheBlock;

  const std::uint64_t bytes_max_;
  const std::unique_ptr<CacheFile> file_;  // If null, whole blocks are on the heap like all others.
  std::atomic<std::uint64_t> bytes_ = 0;
};

/// Bytes of an extent. In the cache they lie within one block, and are immutable.
class CacheBlock {
 public:
  /// Null at the limit of `memory`, which must outlive the block.
  static std::shared_ptr<CacheBlock> allocate(BlockMemory& memory, ByteRange range);
  ~CacheBlock();
  CacheBlock(const CacheBlock&) = delete;
  CacheBlock& operator=(const CacheBlock&) = delete;

  /// The memory that a block of this length takes, with its entry in the cache.
  static constexpr std::uint64_t cost_of(std::uint64_t length) { return length + 256; }

  ByteRange range() const { return range_; }  ///< In the extent.
  bool covers(ByteRange part) const { return range_.offset <= part.offset && part.end() <= range_.end(); }
  /// Before the block is shared: copies `bytes` to `offset` in the extent. False if there is no memory.
  [[nodiscard]] bool write(std::uint64_t offset, ByteView bytes);
  ByteView view(ByteRange part) const { return {data_ + (part.offset - range_.offset), part.length}; }

 private:
  CacheBlock(BlockMemory& memory, ByteRange range);

  BlockMemory& memory_;
  const ByteRange range_;
  std::unique_ptr<std::byte[]> on_heap_;
  const std::byte* data_ = nullptr;
};

}  // namespace firn::objects
