#pragma once

#include <cstdint>

#include "firn/iceberg/stitch.h"
#include "source.h"

namespace firn::iceberg {

/// Judges by the bounds of the row groups, or those of the pages if there is only one group.
Result<BoundsOrder> judge_bounds(const StitchSource& source, std::int32_t column, ValueType type);

}  // namespace firn::iceberg
