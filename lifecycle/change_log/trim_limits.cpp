#include "trim_limits.h"

#include <algorithm>

namespace firn::changelog {

TrimLimits trim_limits(const Space& space, std::uint16_t groups) {
  constexpr std::uint64_t kCapacityShares = 10;
  TrimLimits limits;
  std::uint64_t capacity_bytes = 0, free_bytes = 0;
  for (const Space::Drive& drive : space.drives) {
    capacity_bytes += drive.capacity_bytes;
    free_bytes += drive.free_bytes;
    limits.row_bytes = std::min({limits.row_bytes, drive.capacity_bytes / kCapacityShares, drive.free_bytes});
  }
  if (!space.drives.empty()) limits.held_bytes = std::min(capacity_bytes / kCapacityShares, free_bytes);
  if (space.metadata_full) return {.row_bytes = kBacklogBytesMin, .held_bytes = kHeldOnFullMetadataBytes};
  return {.row_bytes = std::max(limits.row_bytes / groups, kBacklogBytesMin),
          .held_bytes = std::max(limits.held_bytes / groups, kBacklogBytesMin)};
}

}  // namespace firn::changelog
