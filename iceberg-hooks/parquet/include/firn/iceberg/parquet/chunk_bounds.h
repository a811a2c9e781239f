#pragma once

#include <cstddef>
#include <map>
#include <set>
#include <string>

#include "firn/base/result.h"

// The worker includes this header beside Arrow's, so it must not declare firn::iceberg::parquet.
namespace firn::iceberg {

/// The positions of leaf columns, by the position of their row group.
using ChunkPositions = std::map<std::size_t, std::set<std::size_t>>;

/// Removes the minimum, the maximum and the column index of `chunks` from the footer. `tail` is the end of a Parquet
/// file, and contains the whole footer. Errc::corrupt if it is malformed.
Result<> remove_chunk_bounds(std::string& tail, const ChunkPositions& chunks);

}  // namespace firn::iceberg
