#pragma once

#include <string>
#include <string_view>
#include <vector>

#include "foreign_files.h"
#include "table_scope.h"

namespace firn::iceberg::cleanup {

/// Where and since when the table's writers can have left files. A location may also hold files that await an import,
/// checkpoints and documents. See docs/internals/decisions/0099.
struct OwnFiles {
  std::vector<std::string> folders;  ///< Key prefixes below the location.
  UnixMs since_ms = 0;               ///< Never before the table had its location, but possibly later.

  bool is_in_folders(std::string_view key) const;
};

Task<OwnFiles> find_own_files(const TableJob& job, const TableScope& scope, const TableMetadata& table,
                              const LocationSurvey& survey, const LocationSighting& first_seen);

}  // namespace firn::iceberg::cleanup
