#pragma once

#include <cstdint>
#include <memory>
#include <string>

#include "firn/volume/disk.h"
#include "shard/async_condition.h"

namespace firn::volume {

/// A drive's first segment is allocated in steps of at least this size. Every later one is allocated at once.
inline constexpr std::uint64_t kGrowthStepBytesMin = 4ULL << 20;

/// The next step for a segment that has `allocated_bytes`.
std::uint64_t growth_step_bytes(std::uint64_t allocated_bytes);

/// Waits for the direct writes of a killed process, and completes the length of a file whose creation was interrupted.
/// Returns how many bytes of the segment are allocated. Takes no space beyond the header.
Task<std::uint64_t> probe_segment(DiskFile& file, std::uint64_t segment_bytes);

/// Allocates disk blocks for one drive's segments, and leaves the reserve of its file system free.
///
/// Threads: any io thread.
class SegmentAllocator {
 public:
  struct Options {
    std::string directory;
    std::uint64_t segment_bytes = 0;
    std::uint64_t reserve_bytes = 0;  ///< 0: by the size of the file system.
    std::uint64_t device = 0;         ///< As in DiskSpace.
  };
  SegmentAllocator(std::shared_ptr<Disk> disk, Options options);

  /// Free space beyond the reserve.
  Task<std::uint64_t> usable_bytes() const;
  /// Returns the turn to allocate `bytes`, or Errc::drive_full. All drives of this process on one file system share
  /// the turn: otherwise each would count on the same free space, and together they would take the reserve.
  Task<AsyncTurn::Pass> claim(std::uint64_t bytes);
  /// Allocates `range` of a segment, whatever the reserve. Returns how many bytes of the segment are allocated.
  Task<std::uint64_t> allocate(DiskFile& file, ByteRange range) const;
  /// Allocates one more step, or the smallest step if the space is short. Returns the same, or Errc::drive_full.
  Task<std::uint64_t> grow(DiskFile& file, std::uint64_t allocated_bytes);

 private:
  const std::shared_ptr<Disk> disk_;
  const Options options_;
  const std::shared_ptr<AsyncTurn> turn_;  ///< Shared with drives that open and close in any order.
};

}  // namespace firn::volume
