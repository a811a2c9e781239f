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

/// Mover::transition. If there are `sources`, each version is read from its source and not from where its record
/// points.
Task<std::vector<std::optional<Errc>>> move_to_tier(const Services& services, TransitionRequest request,
                                                    MoveReason reason, std::vector<metadata::Tiered> sources = {});

}  // namespace firn::tiers
