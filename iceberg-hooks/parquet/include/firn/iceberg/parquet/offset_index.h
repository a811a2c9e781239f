#pragma once

#include <cstdint>
#include <string>
#include <string_view>

#include "firn/base/result.h"
#include "firn/iceberg/parquet/footer.h"

namespace firn::iceberg::parquet {

/// Encodes an OffsetIndex again for a chunk that moves from `pages` to `new_offset`. Errc::corrupt if it is malformed,
/// or names a page outside the chunk or out of order.
Result<std::string> move_offset_index(std::string_view bytes, Region pages, std::int64_t new_offset);

}  // namespace firn::iceberg::parquet
