#pragma once

#include <set>
#include <string>
#include <string_view>

#include "firn/iceberg/table_metadata.h"

/// DuckDB does not fail for a time that the snapshot log lacks. Depending on its version, it reads the last earlier
/// snapshot or no row. It therefore gets the table with a marker at the start of each gap: a snapshot whose manifest
/// list does not exist. DuckDB writes no metadata files, so no marker is ever stored.
namespace firn::iceberg::rest {

inline bool needs_gap_markers(std::string_view user_agent) { return user_agent.starts_with("duckdb/"); }

/// The times just after the snapshots that precede the log, which says nothing of what was current then.
std::set<UnixMs> find_gaps(const TableMetadata& table);
std::string serialize_with_gap_markers(const TableMetadata& table, const std::set<UnixMs>& gaps);

}  // namespace firn::iceberg::rest
