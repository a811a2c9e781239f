#include "firn/volume/space.h"

#include <algorithm>

#include "shard/drive_format.h"

namespace firn::volume {
namespace {

constexpr std::uint64_t kReservePercent = 2;
constexpr std::uint64_t kReserveBytesMin = 256ULL << 20;
/// A small file system must stay useful: the reserve is at most this fraction of it.
constexpr std::uint64_t kReserveShareMax = 8;

constexpr std::uint64_t kSmallSegmentBytes = 64ULL << 20;
/// Fewer files and summaries on large drives; a sealed segment is what rewriting and rebuilding handle at once.
constexpr std::uint64_t kLargeSegmentBytes = 256ULL << 20;
constexpr std::uint64_t kLargeDriveBytes = 64ULL << 30;
/// One segment is kept for rewriting and one is being filled: with fewer than this, little would be left.
constexpr std::uint64_t kSegmentsMin = 16;
/// A file system that is nearly full today may be emptied later, and must not then hold millions of tiny segments.
constexpr std::uint64_t kSegmentsMax = 16'384;

/// One is sealed, one is being filled, and one is kept for rewriting.
constexpr std::uint64_t kSegmentsNeeded = 3;
/// Per drive: a new index, and the first log file and reserve of a metadata copy.
constexpr std::uint64_t kOverheadBytes = 12ULL << 20;
constexpr std::uint64_t kNeedStepBytes = 16ULL << 20;

}  // namespace

std::uint64_t reserve_bytes_for(std::uint64_t total_bytes) {
  const std::uint64_t wanted = std::max(total_bytes / 100 * kReservePercent, kReserveBytesMin);
  return std::min(wanted, total_bytes / kReserveShareMax);
}

std::uint64_t segment_bytes_for(const FileSystemUse& use) {
  const std::uint64_t usable = use.free_bytes - std::min(use.free_bytes, reserve_bytes_for(use.total_bytes));
  const std::uint64_t smallest = std::max(kSegmentBytesMin, use.total_bytes / kSegmentsMax);
  std::uint64_t bytes = use.total_bytes >= kLargeDriveBytes ? kLargeSegmentBytes : kSmallSegmentBytes;
  while (bytes / 2 >= smallest && usable / use.drives / bytes < kSegmentsMin) bytes /= 2;
  return bytes;
}

std::uint64_t free_bytes_needed(const FileSystemUse& use) {
  const std::uint64_t drives = use.drives * (kSegmentsNeeded * segment_bytes_for(use) + kOverheadBytes);
  // A volume that is enlarged to hold the drives has a larger reserve, too.
  const std::uint64_t reserve = std::max(reserve_bytes_for(use.total_bytes), drives / (kReserveShareMax - 1));
  return (drives + reserve + kNeedStepBytes - 1) / kNeedStepBytes * kNeedStepBytes;
}

}  // namespace firn::volume
