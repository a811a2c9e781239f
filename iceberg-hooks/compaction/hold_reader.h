#pragma once

#include "holds.h"
#include "view.h"

namespace firn::iceberg::compaction {

/// The result of `find_holds` now, and a hold for files that are stored and not yet committed. `view` has the files of
/// `table`, or of an earlier version of it.
Task<Holds> read_holds(const TableJob& job, const CompactionOptions& options, const TableMetadata& table,
                       const View& view);

}  // namespace firn::iceberg::compaction
