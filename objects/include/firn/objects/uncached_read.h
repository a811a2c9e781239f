#pragma once

#include <memory>

#include "firn/objects/store.h"

namespace firn::objects {

/// As Store::read_stored, without the body cache: for a caller that must know what the drives have.
Result<std::unique_ptr<ObjectReader>> read_uncached(Store& store, const metadata::FoundObject& found, ByteRange range);

}  // namespace firn::objects
