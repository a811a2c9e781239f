#pragma once

#include <vector>

#include "warehouse_files.h"

namespace firn::iceberg {

/// Errc::commit_conflict if one of the `added` snapshots of `table` adds a position delete file or deletion vector for
/// a single data file that an ancestor with the operation `replace` removed. It would commit and delete nothing.
///
/// Consults the 1,024 most recent such ancestors, and accepts the commit if a manifest cannot be read.
Task<> reject_stale_deletes(const WarehouseFiles& files, const TableMetadata& table,
                            const std::vector<SnapshotFiles>& added);

}  // namespace firn::iceberg
