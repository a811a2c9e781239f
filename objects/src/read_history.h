#pragma once

#include <algorithm>
#include <atomic>
#include <cstdint>
#include <vector>

#include "src/cache_block.h"

namespace firn::objects {

/// Remembers how often the parts of blocks were read from the drives, for as long as a cache of the given size would
/// have kept them. So a scan never looks repeated unless it fits into the cache.
///
/// Threads: any. Races and hash collisions change only what is cached. Memory: 0.05 % of the cache, up to 32 MiB.
class ReadHistory {
 public:
  explicit ReadHistory(std::uint64_t cache_bytes)
      : tick_bytes_(std::max<std::uint64_t>(cache_bytes / kTicksPerCache, 1)),
        slots_(std::clamp<std::uint64_t>(cache_bytes / kBytesPerSlot, 1024, 4 << 20)) {}

  /// `range` lies within the block, which has `block_bytes`.
  void note(const BlockKey& block, ByteRange range, std::uint64_t block_bytes) {
    const std::uint64_t hash = block.hash();
    std::atomic<std::uint64_t>& slot = slots_[slot_of(hash)];
    const std::uint64_t before = recent(slot.load(std::memory_order_relaxed), hash);
    if (before == 0) noted_bytes_.fetch_add(CacheBlock::cost_of(block_bytes), std::memory_order_relaxed);
    // A repeated page begins another pass over the block.
    std::uint64_t pages = is_marked(before, range) ? 0 : before & kPagesMask;
    const std::uint64_t passes = std::min(reads_in(before, range), kPassesMask);
    pages |= (page_bit(range.end() - 1) << 1) - page_bit(range.offset);
    slot.store((hash & kTagMask) | passes << kPassesShift | tick() << kTickShift | pages, std::memory_order_relaxed);
  }

  /// How often the range was read before, up to 8.
  std::uint64_t reads(const BlockKey& block, ByteRange range) const {
    const std::uint64_t hash = block.hash();
    return reads_in(recent(slots_[slot_of(hash)].load(std::memory_order_relaxed), hash), range);
  }

 private:
  // A slot has 17 bits of the hash, 3 of the earlier passes, 12 of the tick, and one for each 32nd of the block that
  // the latest pass has read.
  static constexpr std::uint64_t kTagMask = ~std::uint64_t{0} << 47;
  static constexpr unsigned kPassesShift = 44;
  static constexpr std::uint64_t kPassesMask = 7;
  static constexpr unsigned kTickShift = 32;
  static constexpr std::uint64_t kTickMask = 0xFFF;
  static constexpr std::uint64_t kPagesMask = 0xFFFF'FFFF;
  static constexpr std::uint64_t kTicksPerCache = 16;
  static constexpr std::size_t kWays = 4;
  /// The smallest extent.
  static constexpr std::uint64_t kBytesPerSlot = 16 * 1024;

  static std::uint64_t page_bit(std::uint64_t offset) {
    return std::uint64_t{1} << (offset % kCacheBlockBytes / (kCacheBlockBytes / 32));
  }
  std::uint64_t tick() const { return noted_bytes_.load(std::memory_order_relaxed) / tick_bytes_ & kTickMask; }
  std::uint64_t age_of(std::uint64_t slot) const {
    return slot == 0 ? kTickMask : (tick() - (slot >> kTickShift)) & kTickMask;
  }
  /// 0 if the slot is another block's, or too old.
  std::uint64_t recent(std::uint64_t slot, std::uint64_t hash) const {
    return ((slot ^ hash) & kTagMask) == 0 && age_of(slot) < kTicksPerCache ? slot : 0;
  }
  /// Tests the middle of the range, so that the neighbour of an earlier range does not count.
  static bool is_marked(std::uint64_t slot, ByteRange range) {
    return (slot & page_bit(range.offset + range.length / 2)) != 0;
  }
  static std::uint64_t reads_in(std::uint64_t slot, ByteRange range) {
    return (slot >> kPassesShift & kPassesMask) + (is_marked(slot, range) ? 1 : 0);
  }
  /// The block's own slot in its set, or else the oldest one.
  std::size_t slot_of(std::uint64_t hash) const {
    const std::size_t first = hash % (slots_.size() / kWays) * kWays;
    std::size_t oldest = first;
    std::uint64_t oldest_age = 0;
    for (std::size_t i = first; i < first + kWays; ++i) {
      const std::uint64_t slot = slots_[i].load(std::memory_order_relaxed);
      if (((slot ^ hash) & kTagMask) == 0) return i;
      if (const std::uint64_t age = age_of(slot); age > oldest_age) {
        oldest = i;
        oldest_age = age;
      }
    }
    return oldest;
  }

  const std::uint64_t tick_bytes_;
  std::vector<std::atomic<std::uint64_t>> slots_;
  std::atomic<std::uint64_t> noted_bytes_ = 0;
};

}  // namespace firn::objects
