#pragma once

#include <cstdint>

#include "firn/changelog/trim_job.h"

namespace firn::changelog {

/// No consumer is lost for less than this: it would free too little.
inline constexpr std::uint64_t kBacklogBytesMin = 64 << 20;
/// On a full metadata drive, held bytes may be the bodies of deleted small objects, and all that can be freed.
inline constexpr std::uint64_t kHeldOnFullMetadataBytes = 4 << 20;

/// The most that the change logs of one metadata group may take.
struct TrimLimits {
  std::uint64_t row_bytes = UINT64_MAX;
  std::uint64_t held_bytes = UINT64_MAX;
};

/// A tenth of the capacity, or the free space if that is less, divided among the groups. Held bytes are spread over all
/// drives. Rows are copied whole to each metadata drive, so the smallest and the fullest drive limit them.
TrimLimits trim_limits(const Space& space, std::uint16_t groups);

}  // namespace firn::changelog
