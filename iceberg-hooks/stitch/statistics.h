#pragma once

#include <span>

#include "firn/iceberg/manifest.h"
#include "firn/iceberg/table_metadata.h"

namespace firn::iceberg {

/// Sets the column statistics of `output`, which has all rows of `inputs`. A count or bound that cannot be derived
/// exactly is left out.
void merge_statistics(const TableMetadata& table, std::span<const ManifestEntry> inputs, DataFile& output);

}  // namespace firn::iceberg
