#include "src/cache_block.h"

#include <algorithm>

#include "firn/base/assert.h"
#include "firn/base/byte_copy.h"

namespace firn::objects {

std::shared_ptr<CacheBlock> CacheBlock::allocate(BlockMemory& memory, ByteRange range) {
  std::shared_ptr<CacheBlock> block(new CacheBlock(memory, range));
  if (memory.bytes_.load(std::memory_order_relaxed) > memory.bytes_max_) return nullptr;
  if (range.length == kCacheBlockBytes && memory.file_) {
    block->data_ = memory.file_->take();
  } else {
    block->on_heap_ = std::make_unique_for_overwrite<std::byte[]>(range.length);
    block->data_ = block->on_heap_.get();
  }
  return block->data_ != nullptr ? block : nullptr;
}

CacheBlock::CacheBlock(BlockMemory& memory, ByteRange range) : memory_(memory), range_(range) {
  memory_.bytes_.fetch_add(cost_of(range_.length), std::memory_order_relaxed);
}

bool CacheBlock::write(std::uint64_t offset, ByteView bytes) {
  FIRN_ASSERT(covers({offset, bytes.size()}));
  if (!on_heap_) return memory_.file_->write(data_ + (offset - range_.offset), bytes);
  copy_bytes(bytes, on_heap_.get() + (offset - range_.offset));
  return true;
}

CacheBlock::~CacheBlock() {
  if (data_ != nullptr && !on_heap_) memory_.file_->release(data_);
  memory_.bytes_.fetch_sub(cost_of(range_.length), std::memory_order_relaxed);
}

}  // namespace firn::objects
