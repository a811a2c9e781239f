#pragma once

#include <string>
#include <string_view>

#include "firn/iceberg/table_metadata.h"

namespace firn::iceberg::rest {

/// DuckDB does not fail for a time that the snapshot log lacks. Depending on its version, it reads the last earlier
/// snapshot or no row. It therefore gets the table with a marker behind each restore point: a snapshot whose manifest
/// list does not exist. DuckDB writes no metadata files, so no marker is ever stored.
bool needs_gap_markers(std::string_view user_agent, const TableMetadata& table);
std::string serialize_with_gap_markers(const TableMetadata& table);

}  // namespace firn::iceberg::rest
