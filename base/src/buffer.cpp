#include "firn/base/buffer.h"

#include <algorithm>
#include <array>
#include <atomic>
#include <cstdlib>
#include <iterator>
#include <map>
#include <mutex>
#include <new>
#include <vector>

#include "buffer_arena.h"
#include "firn/base/assert.h"
#include "firn/base/held_memory.h"

// Under AddressSanitizer every buffer comes from and goes to malloc, whose quarantine then finds a late use.
#if defined(__SANITIZE_ADDRESS__)
#define FIRN_BUFFER_CACHE 0
#else
#define FIRN_BUFFER_CACHE 1
#endif

namespace firn {
namespace {

std::byte* allocate(std::size_t capacity_bytes) {
  void* memory = std::aligned_alloc(kPageBytes, capacity_bytes);
  if (memory == nullptr) throw std::bad_alloc();
  return static_cast<std::byte*>(memory);
}

/// A cache of freed buffers, newest last. A process uses few sizes (a chunk, a record, a socket read), so sizes must
/// match exactly. The oldest are evicted first, so unused sizes age out.
template <std::size_t kBlocksMax, std::size_t kBytesMax>
class Shelf {
 public:
  struct Block {
    std::byte* memory = nullptr;
    std::size_t capacity_bytes = 0;
  };

  std::byte* take(std::size_t capacity_bytes) {
    for (std::size_t i = count_; i-- > 0;) {
      if (blocks_[i].capacity_bytes != capacity_bytes) continue;
      std::byte* memory = blocks_[i].memory;
      remove(i);
      return memory;
    }
    return nullptr;
  }

  bool has_room(std::size_t capacity_bytes) const {
    return count_ < kBlocksMax && bytes_ + capacity_bytes <= kBytesMax;
  }
  /// There must be room.
  void give(Block block) {
    blocks_[count_++] = block;
    bytes_ += block.capacity_bytes;
  }
  Block take_oldest() {
    const Block oldest = blocks_[0];
    remove(0);
    return oldest;
  }

  bool empty() const { return count_ == 0; }
  std::size_t bytes() const { return bytes_; }

 private:
  void remove(std::size_t index) {
    bytes_ -= blocks_[index].capacity_bytes;
    for (std::size_t i = index + 1; i < count_; ++i) blocks_[i - 1] = blocks_[i];
    --count_;
  }

  std::array<Block, kBlocksMax> blocks_;
  std::size_t count_ = 0;
  std::size_t bytes_ = 0;
};

/// The overflow of the per-thread caches. Without it, upload buffers would be returned to the OS and faulted in again
/// for every chunk.
class SharedShelf {
 public:
  std::byte* take(std::size_t capacity_bytes) {
    const std::lock_guard lock(mutex_);
    const auto after = blocks_.upper_bound(capacity_bytes);
    if (after == blocks_.begin() || std::prev(after)->first != capacity_bytes) return nullptr;
    return remove(std::prev(after));
  }
  void give(std::byte* memory, std::size_t capacity_bytes) {
    std::vector<std::byte*> surplus;  // Freed after the lock, because that may unmap them.
    {
      const std::lock_guard lock(mutex_);
      ++given_;
      by_age_.emplace(given_, blocks_.emplace(capacity_bytes, Block{memory, given_}));
      bytes_ += capacity_bytes;
      while (bytes_ > bytes_max_) surplus.push_back(remove(by_age_.begin()->second));
    }
    for (std::byte* each : surplus) std::free(each);
  }
  void set_bytes_max(std::size_t bytes) {
    const std::lock_guard lock(mutex_);
    bytes_max_ = bytes;
  }

 private:
  struct Block {
    std::byte* memory = nullptr;
    std::uint64_t number = 0;  // Its key in `by_age_`.
  };
  using Blocks = std::multimap<std::size_t, Block>;  // By capacity, and the newest last.

  std::byte* remove(Blocks::iterator block) {
    std::byte* const memory = block->second.memory;
    bytes_ -= block->first;
    by_age_.erase(block->second.number);
    blocks_.erase(block);
    return memory;
  }

  std::mutex mutex_;
  Blocks blocks_;
  std::map<std::uint64_t, Blocks::iterator> by_age_;
  std::uint64_t given_ = 0;
  std::size_t bytes_ = 0, bytes_max_ = Buffer::kSharedBytesMax;
};

/// Never destroyed: other static objects may free buffers at any time.
SharedShelf& shared_shelf() {
  static auto& shelf = *new SharedShelf;
  return shelf;
}

/// Never destroyed, for the same reason.
BufferArena& arena() {
  static auto& arena = *new BufferArena;
  return arena;
}

/// Smaller ones are malloc's business: it keeps them as well.
bool is_shared(std::size_t capacity_bytes) { return capacity_bytes >= Buffer::kSharedBlockBytes; }

std::byte* take_shared(std::size_t capacity_bytes) {
  std::byte* memory = arena().take(capacity_bytes);
  return memory != nullptr ? memory : shared_shelf().take(capacity_bytes);
}

void pass_on(std::byte* memory, std::size_t capacity_bytes) {
  if (!is_shared(capacity_bytes)) return std::free(memory);
  if (!arena().give(memory, capacity_bytes)) shared_shelf().give(memory, capacity_bytes);
}

/// One thread's own: a few short ones, searched and shifted in some 50 ns.
class Cache {
 public:
  Cache() = default;
  Cache(const Cache&) = delete;
  Cache& operator=(const Cache&) = delete;
  ~Cache();

  std::byte* take(std::size_t capacity_bytes) { return shelf_.take(capacity_bytes); }
  void give(std::byte* memory, std::size_t capacity_bytes) {
    if (capacity_bytes > Buffer::kCachedBytesMax) return pass_on(memory, capacity_bytes);
    while (!shelf_.has_room(capacity_bytes)) {
      const auto oldest = shelf_.take_oldest();
      pass_on(oldest.memory, oldest.capacity_bytes);
    }
    shelf_.give({memory, capacity_bytes});
  }
  std::size_t bytes() const { return shelf_.bytes(); }

 private:
  Shelf<32, Buffer::kCachedBytesMax> shelf_;
};

/// A buffer may outlive the cache of its thread, in another thread-local object; this flag outlives both.
thread_local bool cache_ended = false;
thread_local Cache cache;

void give_back(std::byte* memory, std::size_t capacity_bytes) {
  if (!FIRN_BUFFER_CACHE) {
    std::free(memory);
  } else if (cache_ended) {
    pass_on(memory, capacity_bytes);
  } else {
    cache.give(memory, capacity_bytes);
  }
}

/// The ranges pinned by HeldMemory, and the buffers in them that were freed since.
class Quarantine {
 public:
  void hold(ByteView memory) {
    const std::lock_guard lock(mutex_);
    held_.push_back(memory);
    is_empty_.store(false, std::memory_order_relaxed);
  }
  void let_go(ByteView memory) {
    std::vector<MutableBytes> free;
    {
      const std::lock_guard lock(mutex_);
      held_.erase(std::ranges::find_if(
          held_, [&](ByteView held) { return held.data() == memory.data() && held.size() == memory.size(); }));
      is_empty_.store(held_.empty(), std::memory_order_relaxed);
      const auto untouched = std::ranges::partition(given_up_, [this](MutableBytes buffer) { return has(buffer); });
      free.assign(untouched.begin(), untouched.end());
      given_up_.erase(untouched.begin(), untouched.end());
    }
    for (const MutableBytes buffer : free) give_back(buffer.data(), buffer.size());
  }
  /// Returns whether the buffer is quarantined. The caller's timeout, which precedes the free, follows the `hold`.
  bool take(MutableBytes buffer) {
    if (is_empty_.load(std::memory_order_relaxed)) return false;
    const std::lock_guard lock(mutex_);
    if (!has(buffer)) return false;
    given_up_.push_back(buffer);
    return true;
  }

 private:
  bool has(MutableBytes buffer) const {
    return std::ranges::any_of(held_, [&](ByteView held) {
      return held.data() < buffer.data() + buffer.size() && buffer.data() < held.data() + held.size();
    });
  }

  std::atomic<bool> is_empty_{true};
  std::mutex mutex_;
  std::vector<ByteView> held_;
  std::vector<MutableBytes> given_up_;
};

/// Never destroyed, as the arena.
Quarantine& quarantine() {
  static auto& quarantine = *new Quarantine;
  return quarantine;
}

Cache::~Cache() {
  cache_ended = true;
  while (!shelf_.empty()) {
    const auto oldest = shelf_.take_oldest();
    pass_on(oldest.memory, oldest.capacity_bytes);
  }
}

}  // namespace

Buffer::Buffer(std::size_t size_bytes) : size_(size_bytes), capacity_(round_up_to_page(size_bytes)) {
  if (capacity_ == 0) return;
  if (FIRN_BUFFER_CACHE && !cache_ended) data_ = cache.take(capacity_);
  if (FIRN_BUFFER_CACHE && data_ == nullptr && is_shared(capacity_)) data_ = take_shared(capacity_);
  if (data_ == nullptr) data_ = allocate(capacity_);
}

void Buffer::resize(std::size_t size_bytes) {
  FIRN_ASSERT(size_bytes <= capacity_);
  size_ = size_bytes;
}

void Buffer::release() {
  if (data_ == nullptr) return;
  if (!quarantine().take({data_, capacity_})) give_back(data_, capacity_);
  data_ = nullptr;
  size_ = capacity_ = 0;
}

std::optional<std::size_t> Buffer::region_of(const std::byte* memory) {
  return FIRN_BUFFER_CACHE ? arena().region_of(memory) : std::nullopt;
}

MutableBytes Buffer::region(std::size_t index) { return arena().region(index); }

HeldMemory::HeldMemory(ByteView memory) : memory_(memory) { quarantine().hold(memory_); }
HeldMemory::~HeldMemory() { quarantine().let_go(memory_); }

void Buffer::set_shared_bytes_max(std::size_t bytes) { shared_shelf().set_bytes_max(bytes); }

std::size_t Buffer::cached_bytes() { return cache_ended ? 0 : cache.bytes(); }

}  // namespace firn
