#pragma once

#include <memory>
#include <vector>

#include "firn/volume/client.h"

namespace firn::objects {

class BodyCache;

/// As `volumes.read`, but takes blocks from the cache, and adds those that the cache wants. No part is empty.
///
/// Memory: one block beside the volume reader's.
std::unique_ptr<volume::ExtentReader> read_through(std::shared_ptr<BodyCache> cache, volume::Client& volumes,
                                                   std::vector<volume::ExtentPart> parts);

}  // namespace firn::objects
