#pragma once

#include <cstdint>

#include "table_scope.h"

namespace firn::iceberg::cleanup {

struct OldMetadata {
  std::uint64_t files = 0, bytes = 0;
};

/// Deletes the table's metadata files that precede its metadata log, and adds them to `removed`. One that a backup of
/// the store's metadata may point to moves to the trash instead, so that the table opens after a restore.
///
/// Memory: an entry for each such file, up to a limit. The next run takes the others.
Task<> remove_old_metadata(const TableJob& job, const TableScope& scope, OldMetadata& removed);

}  // namespace firn::iceberg::cleanup
