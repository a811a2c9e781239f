#pragma once

#include <string>

#include "table_scope.h"

namespace firn::iceberg::cleanup {

/// Moves back the files that entered the table's trash at `since` or later. Adds to `files_restored`, `bytes_restored`
/// and `skipped` in the report.
Task<> restore_since(const TableJob& job, std::string uuid, UnixMs since, JobReport& report);

}  // namespace firn::iceberg::cleanup
