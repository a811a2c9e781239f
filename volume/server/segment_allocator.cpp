#include "server/segment_allocator.h"

#include <algorithm>
#include <map>
#include <mutex>

#include "firn/volume/space.h"
#include "shard/segment_format.h"

namespace firn::volume {
namespace {

constexpr std::uint64_t kGrowthStepBytesMax = 32ULL << 20;

std::shared_ptr<AsyncTurn> turn_of(std::uint64_t device) {
  static std::mutex mutex;
  static std::map<std::uint64_t, std::weak_ptr<AsyncTurn>> turns;
  if (device == 0) return std::make_shared<AsyncTurn>();
  const std::lock_guard lock(mutex);
  std::shared_ptr<AsyncTurn> turn = turns[device].lock();
  if (!turn) turns[device] = turn = std::make_shared<AsyncTurn>();
  return turn;
}

}  // namespace

std::uint64_t growth_step_bytes(std::uint64_t allocated_bytes) {
  const std::uint64_t half = allocated_bytes / 2 / kGrowthStepBytesMin * kGrowthStepBytesMin;
  return std::clamp(half, kGrowthStepBytesMin, kGrowthStepBytesMax);
}

Task<std::uint64_t> probe_segment(DiskFile& file, std::uint64_t segment_bytes) {
  return file.preallocate(segment_bytes, {.offset = 0, .length = kSegmentHeaderBytes});
}

SegmentAllocator::SegmentAllocator(std::shared_ptr<Disk> disk, Options options)
    : disk_(std::move(disk)), options_(std::move(options)), turn_(turn_of(options_.device)) {}

Task<std::uint64_t> SegmentAllocator::usable_bytes() const {
  CO_TRY_LET(const DiskSpace space, co_await disk_->space(options_.directory));
  const std::uint64_t keep =
      options_.reserve_bytes != 0 ? options_.reserve_bytes : reserve_bytes_for(space.total_bytes);
  co_return space.free_bytes - std::min(space.free_bytes, keep);
}

Task<AsyncTurn::Pass> SegmentAllocator::claim(std::uint64_t bytes) {
  AsyncTurn::Pass turn = co_await turn_->enter();
  CO_TRY_LET(const std::uint64_t usable, co_await usable_bytes());
  if (usable < bytes) co_return error(Errc::drive_full, options_.directory + " is full (only reserved space is left)");
  co_return std::move(turn);
}

Task<std::uint64_t> SegmentAllocator::allocate(DiskFile& file, ByteRange range) const {
  std::uint64_t allocated = range.offset;
  while (allocated < range.end()) {
    const ByteRange rest{.offset = allocated, .length = range.end() - allocated};
    CO_TRY_LET(allocated, co_await file.preallocate(options_.segment_bytes, rest));
  }
  co_return allocated;
}

Task<std::uint64_t> SegmentAllocator::grow(DiskFile& file, std::uint64_t allocated_bytes) {
  const std::uint64_t rest = options_.segment_bytes - allocated_bytes;
  const std::uint64_t least = std::min(kGrowthStepBytesMin, rest);
  CO_TRY_LET(const AsyncTurn::Pass turn, co_await claim(least));
  CO_TRY_LET(const std::uint64_t usable, co_await usable_bytes());
  const std::uint64_t wanted = std::min(growth_step_bytes(allocated_bytes), rest);
  const ByteRange range{.offset = allocated_bytes, .length = wanted <= usable ? wanted : least};
  co_return co_await allocate(file, range);
}

}  // namespace firn::volume
