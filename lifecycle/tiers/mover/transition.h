#pragma once

#include <cstdint>
#include <optional>
#include <vector>

#include "services.h"

namespace firn::tiers {

enum class MoveReason : std::uint8_t {
  transition,
  repack,  ///< The versions are in the tier already, and move to a new object.
};

/// Mover::transition.
Task<std::vector<std::optional<Errc>>> move_to_tier(const Services& services, TransitionRequest request,
                                                    MoveReason reason);

}  // namespace firn::tiers
