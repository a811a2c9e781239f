#pragma once

#include <cstdint>
#include <span>

#include "firn/iceberg/manifest.h"
#include "summary.h"
#include "table.h"

namespace firn::iceberg::worker::rewriting {

/// Sets the column statistics of a manifest entry, as the table's `write.metadata.metrics.*` properties ask. Columns
/// in lists and maps get only their size. Both spans have an element for each leaf.
void set_metrics(const Table& table, std::span<const Summary> summaries, std::span<const std::int64_t> column_bytes,
                 DataFile& file);

}  // namespace firn::iceberg::worker::rewriting
