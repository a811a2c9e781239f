#include "src/body_cache.h"

#include <algorithm>
#include <iterator>
#include <utility>

namespace firn::objects {
namespace {

constexpr std::uint64_t kShardsMax = 16;
/// A smaller shard would often be full while the others have room.
constexpr std::uint64_t kShardBytesMin = 32 << 20;

BlockKey block_key_of(const ExtentId& extent, ByteRange range) { return {extent, range.offset / kCacheBlockBytes}; }

Counter& read_bytes_counter(const char* result) {
  return metrics().counter("firn_body_cache_read_bytes_total",
                           "Bytes that were read from the body cache (hit), or from the drives or a tier (miss)",
                           {{"result", result}});
}

}  // namespace

// An eighth of the memory is left for blocks that are being filled, or were evicted while they were being sent.
BodyCache::BodyCache(std::uint64_t bytes_max)
    : memory_(bytes_max),
      shards_(std::clamp<std::uint64_t>(bytes_max / kShardBytesMin, 1, kShardsMax)),
      shard_bytes_max_(bytes_max / 8 * 7 / shards_.size()),
      history_(capacity_bytes()),
      credit_(capacity_bytes()),
      hit_bytes_(read_bytes_counter("hit")),
      miss_bytes_(read_bytes_counter("miss")),
      cached_bytes_(metrics().gauge("firn_body_cache_bytes", "Memory that the blocks in the body cache take")) {}

BodyCache::~BodyCache() {
  for (const Shard& shard : shards_) cached_bytes_.add(-static_cast<std::int64_t>(shard.bytes));
}

std::shared_ptr<const CacheBlock> BodyCache::find(const ExtentId& extent, ByteRange range) {
  const BlockKey key = block_key_of(extent, range);
  Shard& shard = shard_of(key);
  const std::lock_guard lock(shard.mutex);
  const auto found = shard.entries.find(key);
  if (found == shard.entries.end() || !found->second->block->covers(range)) return nullptr;
  Entry& entry = *found->second;
  shard.read.splice(shard.read.begin(), entry.is_unread ? shard.unread : shard.read, found->second);
  if (std::exchange(entry.is_unread, false)) shard.unread_bytes -= CacheBlock::cost_of(entry.block->range().length);
  hit_bytes_.add(range.length);
  credit_.earn(FillCredit::kOfHit);
  return entry.block;
}

bool BodyCache::contains(const ExtentId& extent, ByteRange range) {
  const BlockKey key = block_key_of(extent, range);
  Shard& shard = shard_of(key);
  const std::lock_guard lock(shard.mutex);
  const auto found = shard.entries.find(key);
  return found != shard.entries.end() && found->second->block->covers(range);
}

BodyCache::Admission BodyCache::admission(const ExtentId& extent, ByteRange range, std::uint64_t block_bytes) const {
  if (shard_bytes_max_ < CacheBlock::cost_of(kCacheBlockBytes)) return Admission::none;
  const std::uint64_t reads = history_.reads(block_key_of(extent, range), range);
  if (reads == 0) return Admission::none;
  return FillCredit::has_paid(reads, block_bytes) ? Admission::free : Admission::on_credit;
}

void BodyCache::note_miss(const ExtentId& extent, ByteRange range, std::uint64_t block_bytes) {
  miss_bytes_.add(range.length);
  credit_.earn(FillCredit::kOfMiss);
  history_.note(block_key_of(extent, range), range, block_bytes);
}

void BodyCache::put(const ExtentId& extent, std::shared_ptr<const CacheBlock> block) {
  const BlockKey key = block_key_of(extent, block->range());
  insert({key, std::move(block)});
}

void BodyCache::put_unread(const ExtentId& extent, std::shared_ptr<const CacheBlock> block) {
  const BlockKey key = block_key_of(extent, block->range());
  insert({key, std::move(block), true});
}

void BodyCache::put_written(const ExtentId& extent, std::uint64_t offset, ByteView bytes) {
  while (!bytes.empty()) {
    const ByteRange range{offset, std::min<std::uint64_t>(bytes.size(), kCacheBlockBytes - offset % kCacheBlockBytes)};
    auto block = allocate(range);
    if (!block || !block->write(offset, bytes.first(range.length))) return;
    put_unread(extent, std::move(block));
    offset += range.length;
    bytes = bytes.subspan(range.length);
  }
}

void BodyCache::insert(Entry entry) {
  Shard& shard = shard_of(entry.key);
  Entries evicted;  // Freed after the lock.
  const std::lock_guard lock(shard.mutex);
  if (const auto found = shard.entries.find(entry.key); found != shard.entries.end()) {
    evict(shard, found->second, evicted);
  }
  const std::uint64_t cost = CacheBlock::cost_of(entry.block->range().length);
  shard.bytes += cost;
  cached_bytes_.add(static_cast<std::int64_t>(cost));
  if (entry.is_unread) shard.unread_bytes += cost;
  Entries& list = entry.is_unread ? shard.unread : shard.read;
  list.push_front(std::move(entry));
  shard.entries.emplace(list.front().key, list.begin());
  while (shard.unread_bytes > shard_bytes_max_ / 4) evict(shard, std::prev(shard.unread.end()), evicted);
  while (shard.bytes > shard_bytes_max_) evict(shard, std::prev(shard.read.end()), evicted);
}

void BodyCache::evict(Shard& shard, Entries::iterator entry, Entries& evicted) {
  const std::uint64_t cost = CacheBlock::cost_of(entry->block->range().length);
  shard.bytes -= cost;
  cached_bytes_.add(-static_cast<std::int64_t>(cost));
  if (entry->is_unread) shard.unread_bytes -= cost;
  shard.entries.erase(entry->key);
  evicted.splice(evicted.end(), entry->is_unread ? shard.unread : shard.read, entry);
}

}  // namespace firn::objects
