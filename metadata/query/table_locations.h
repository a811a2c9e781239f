#pragma once

#include <string_view>

#include "rows/scoped.h"

namespace firn::metadata::query {

/// Whether a table owns `location`, a prefix below it, or one above it. `location` is empty or ends in '/'.
Result<bool> overlaps(const Reader& state, BucketId bucket, std::string_view location);

}  // namespace firn::metadata::query
