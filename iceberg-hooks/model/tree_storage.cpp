#include "tree_storage.h"

#include <atomic>
#include <boost/container/pmr/memory_resource.hpp>
#include <cstddef>
#include <cstring>
#include <new>
#include <utility>

#include "firn/base/assert.h"

namespace firn::iceberg {
namespace {

constexpr std::size_t kTreeBlockBytes = 32 << 10;
/// A larger allocation gets a block of its own.
constexpr std::size_t kSharedAllocationBytesMax = 2 << 10;

/// The allocations follow it. The address of the block precedes each of them.
class TreeBlock {
 public:
  static TreeBlock* create(std::size_t bytes) { return new (::operator new(bytes)) TreeBlock(bytes); }

  static TreeBlock* of(void* allocation) {
    void* block = nullptr;
    std::memcpy(static_cast<void*>(&block), static_cast<std::byte*>(allocation) - sizeof block, sizeof block);
    return static_cast<TreeBlock*>(block);
  }

  /// Null if it does not fit. Only for the thread that created the block, until it calls `close`.
  void* allocate(std::size_t bytes, std::size_t alignment) {
    void* const block = this;
    const std::size_t start = (used_ + sizeof block + alignment - 1) & ~(alignment - 1);
    if (start + bytes > size_) return nullptr;
    used_ = start + bytes;
    ++allocations_;
    std::byte* const allocation = static_cast<std::byte*>(block) + start;
    std::memcpy(allocation - sizeof block, static_cast<const void*>(&block), sizeof block);
    return allocation;
  }

  void close() { add_uses(allocations_); }
  void release() { add_uses(-1); }

 private:
  explicit TreeBlock(std::size_t size) : size_(size) {}

  void add_uses(std::ptrdiff_t count) {
    if (uses_.fetch_add(count, std::memory_order_acq_rel) + count == 0) ::operator delete(this);
  }

  std::atomic<std::ptrdiff_t> uses_ = 0;  // Negative until `close`, so that an allocation needs no atomic operation.
  std::ptrdiff_t allocations_ = 0;
  std::size_t used_ = sizeof(TreeBlock);
  const std::size_t size_;
};

/// The block that a thread allocates from.
class OpenTreeBlock {
 public:
  OpenTreeBlock() = default;
  OpenTreeBlock(const OpenTreeBlock&) = delete;
  OpenTreeBlock& operator=(const OpenTreeBlock&) = delete;
  ~OpenTreeBlock() { block_->close(); }

  void* allocate(std::size_t bytes, std::size_t alignment) {
    if (void* const allocation = block_->allocate(bytes, alignment)) return allocation;
    std::exchange(block_, TreeBlock::create(kTreeBlockBytes))->close();
    return block_->allocate(bytes, alignment);
  }

 private:
  TreeBlock* block_ = TreeBlock::create(kTreeBlockBytes);
};

class LargeTreeResource final : public boost::container::pmr::memory_resource {
  void* do_allocate(std::size_t bytes, std::size_t alignment) override {
    FIRN_ASSERT(alignment <= alignof(std::max_align_t));
    thread_local OpenTreeBlock open;
    if (bytes <= kSharedAllocationBytesMax) return open.allocate(bytes, alignment);
    TreeBlock* const own = TreeBlock::create(sizeof(TreeBlock) + 2 * alignof(std::max_align_t) + bytes);
    void* const allocation = own->allocate(bytes, alignment);
    own->close();
    return allocation;
  }

  void do_deallocate(void* allocation, std::size_t, std::size_t) override { TreeBlock::of(allocation)->release(); }
  bool do_is_equal(const memory_resource& other) const noexcept override { return this == &other; }
};

}  // namespace

boost::json::storage_ptr large_tree_storage() {
  // Trees may be freed while the program exits.
  static LargeTreeResource* const resource = new LargeTreeResource();
  return resource;
}

}  // namespace firn::iceberg
