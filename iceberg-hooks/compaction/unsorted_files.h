#pragma once

#include "inventory.h"

namespace firn::iceberg::compaction {

/// The large files of other writers that do not follow the table's sort order, by the bounds within them. Some writers
/// ignore the order, and others follow it without saying so. Reads the footers of the newest files, once on each node.
Task<IdSet> find_unsorted_files(const TableJob& job, const CompactionOptions& options, Inventory& inventory,
                                const View& view);

}  // namespace firn::iceberg::compaction
