#pragma once

#include <memory>

#include "firn/objects/tier_source.h"

namespace firn::objects {

class BodyCache;

/// As `tiers.read`, but serves the range from the cache if all of it is there. Otherwise it fetches the same frames as
/// `tiers.read`, and caches them if the range is the end of the version or was read recently. See decision 0106.
///
/// Memory: up to 8 MiB of the cache's blocks.
std::unique_ptr<ObjectReader> read_tier_through(std::shared_ptr<BodyCache> cache, TierSource& tiers,
                                                const metadata::Tiered& location, ByteRange range);

}  // namespace firn::objects
