#pragma once

#include <string>
#include <vector>

#include "warehouse_files.h"

namespace firn::iceberg {

/// Removes those of `keys` (at most kPinFilesMax) that belong to the dropped table alone: they lie below its location,
/// only dropped tables pin them, and they were not written after the drop. Pins the bucket's registered tables first.
Task<> purge_files(PinContext& context, const metadata::Table& dropped, std::vector<std::string> keys);

/// Purges the dropped table's files that have no pin: its previous metadata files and, if it was dropped before it was
/// fully pinned, all that it reaches. Call it while the table's metadata file still exists.
Task<> purge_unpinned_files(PinContext& context, const metadata::Table& dropped);

}  // namespace firn::iceberg
