#pragma once

#include <optional>
#include <string>
#include <string_view>

#include "table_scope.h"

namespace firn::iceberg::cleanup {

/// The key of a file in the table's location that shows another table there: an Iceberg metadata file with another
/// UUID, or a file of Delta's or Hudi's log. Lists the whole location and reads a part of each metadata file.
Task<std::optional<std::string>> find_foreign_file(const TableJob& job, const TableScope& scope);

/// Whether a metadata file belongs to a table with another UUID. Errc::no_such_key.
Task<bool> is_foreign_metadata(const TableJob& job, std::string_view uuid, const metadata::ListEntry& file);

}  // namespace firn::iceberg::cleanup
