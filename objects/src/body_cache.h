#pragma once

#include <cstdint>
#include <list>
#include <memory>
#include <mutex>
#include <unordered_map>
#include <vector>

#include "firn/base/metrics.h"
#include "src/cache_block.h"
#include "src/fill_credit.h"
#include "src/read_history.h"

namespace firn::objects {

/// Verified blocks of extents and tier objects, as they are stored. It is never stale, because both are immutable,
/// their ids are never reused, and every request reads the metadata. docs/internals/decisions/0067 has the reasons for
/// its policy.
///
/// Threads: any. Memory: at most `bytes_max`. Blocks must not outlive the cache.
class BodyCache {
 public:
  explicit BodyCache(std::uint64_t bytes_max);
  ~BodyCache();
  BodyCache(const BodyCache&) = delete;
  BodyCache& operator=(const BodyCache&) = delete;

  /// Zero: nothing is ever cached.
  std::uint64_t capacity_bytes() const { return shard_bytes_max_ * shards_.size(); }

  // Each range lies within one block.
  /// Null unless a cached block covers the range. Counts a hit.
  std::shared_ptr<const CacheBlock> find(const ExtentId& extent, ByteRange range);
  bool contains(const ExtentId& extent, ByteRange range);
  enum class Admission : std::uint8_t { none, on_credit, free };
  /// Whether the block of a missing range should be cached now, by its recent reads.
  Admission admission(const ExtentId& extent, ByteRange range, std::uint64_t block_bytes) const;
  FillCredit& credit() { return credit_; }
  /// Counts a miss, and remembers it for `admission`.
  void note_miss(const ExtentId& extent, ByteRange range, std::uint64_t block_bytes);

  /// Null if readers hold too many evicted blocks.
  std::shared_ptr<CacheBlock> allocate(ByteRange range) { return CacheBlock::allocate(memory_, range); }
  void put(const ExtentId& extent, std::shared_ptr<const CacheBlock> block);
  /// Until they are read, such blocks displace others only up to a quarter of the cache.
  void put_unread(const ExtentId& extent, std::shared_ptr<const CacheBlock> block);
  /// Copies bytes that have just been written, from `offset` in the extent, into unread blocks.
  void put_written(const ExtentId& extent, std::uint64_t offset, ByteView bytes);

 private:
  struct Entry {
    BlockKey key;
    std::shared_ptr<const CacheBlock> block;
    bool is_unread = false;
  };
  using Entries = std::list<Entry>;
  struct KeyHash {
    std::size_t operator()(const BlockKey& key) const noexcept { return key.hash(); }
  };
  /// Each has its own lock. The lists have their newest entry first.
  struct Shard {
    std::mutex mutex;
    Entries read, unread;                                              // GUARDED_BY(mutex)
    std::unordered_map<BlockKey, Entries::iterator, KeyHash> entries;  // GUARDED_BY(mutex)
    std::uint64_t bytes = 0, unread_bytes = 0;                         // GUARDED_BY(mutex)
  };

  Shard& shard_of(const BlockKey& key) { return shards_[(key.hash() >> 24) % shards_.size()]; }
  void insert(Entry entry);
  void evict(Shard& shard, Entries::iterator entry, Entries& evicted);

  BlockMemory memory_;
  std::vector<Shard> shards_;
  const std::uint64_t shard_bytes_max_;
  ReadHistory history_;
  FillCredit credit_;
  Counter& hit_bytes_;
  Counter& miss_bytes_;
  Gauge& cached_bytes_;
};

}  // namespace firn::objects
