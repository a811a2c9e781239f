#pragma once

#include <span>

#include "batch.h"
#include "view.h"

namespace firn::iceberg::compaction {

/// The invariants of a snapshot after `view` that adds `outputs` and drops the files `removed`: it neither loses,
/// repeats nor restores a row. Errc::internal if one is violated.
Result<> check_rows_kept(const View& view, std::span<const Output> outputs, const IdSet& removed);

}  // namespace firn::iceberg::compaction
