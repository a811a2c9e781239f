#pragma once

#include <arrow/status.h>

#include <cstddef>
#include <span>

#include "batch.h"
#include "firn/iceberg/manifest.h"
#include "host.h"
#include "table.h"

namespace firn::iceberg::worker::rewriting {

/// Reads all leaves of the table from a data file, and checks its row count and page checksums. The batches' origins
/// are positions in the file. Errors name the file.
///
/// Memory: one page and dictionary for each column, and about 100 MiB at most unless single pages are huge.
arrow::Status scan_rows(Host& host, const Table& table, const DataFile& file, const BatchSink& sink);

/// Likewise reads the leaves with these indexes from a data file or an equality delete file. The latter must store
/// them.
arrow::Status scan_leaves(Host& host, const Table& table, const DataFile& file, std::span<const std::size_t> leaves,
                          const BatchSink& sink);

}  // namespace firn::iceberg::worker::rewriting
