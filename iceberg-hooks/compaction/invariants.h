#pragma once

#include <span>

#include "batch.h"
#include "view.h"

namespace firn::iceberg::compaction {

/// The invariants of a snapshot after `view` that adds `outputs` and drops the files `removed`: it neither loses,
/// repeats nor restores a row. Row retention loses only those of the inputs. Errc::internal if one is violated.
Result<> check_rows_kept(const View& view, std::span<const Output> outputs, const IdSet& removed,
                         ChangeKind kind = ChangeKind::compaction);

}  // namespace firn::iceberg::compaction
