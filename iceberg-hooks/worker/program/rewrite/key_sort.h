#pragma once

#include <span>

#include "gather.h"

namespace firn::iceberg::worker::rewriting {

/// Orders the rows of batches by their last columns, which have keys of which none is a prefix of another. Rows with
/// equal keys keep their order.
PaddedArray<RowRef> sort_by_keys(std::span<const IndexedBatch> batches);

/// The memory that `sort_by_keys` needs for each row.
inline constexpr std::size_t kSortBytesPerRow = 24;

}  // namespace firn::iceberg::worker::rewriting
