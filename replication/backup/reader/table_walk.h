#pragma once

#include <functional>
#include <string>
#include <vector>

#include "reader/run_context.h"

namespace firn::bucket_backup {

/// Receives the rows of files in key order. A file may come more than once.
using RowVisitor = std::function<Task<>(std::vector<Row>)>;

/// Follows a table's metadata at the target to all files of all its snapshots. A file that the point lacks or that
/// cannot be read is reported as a failure. `visit` may be empty. Returns whether it has found every file.
///
/// Memory: the keys of all manifests, and a bounded number of other keys.
Task<bool> walk_table(const RunContext& context, IndexReader& index, const PointTable& table, RowVisitor visit);

}  // namespace firn::bucket_backup
