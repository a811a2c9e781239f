#pragma once

#include <algorithm>
#include <chrono>

#include "context.h"
#include "firn/iceberg/table_job.h"
#include "firn/metadata/encryption.h"

namespace firn::iceberg::system {

/// Removes the data files whose rows are all older than `cutoff`. Expiry of the snapshots then deletes them.
/// Errc::commit_conflict: load the table and try again.
Task<> remove_old_files(const TableJob& job, const TableMetadata& table, UnixMs cutoff,
                        metadata::Encryption encryption);

/// The time between two such removals.
inline std::chrono::milliseconds expiry_period(std::chrono::milliseconds retention) {
  return std::min<std::chrono::milliseconds>(retention / 4, std::chrono::hours(1));
}

}  // namespace firn::iceberg::system
