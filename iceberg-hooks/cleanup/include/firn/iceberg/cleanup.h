#pragma once

#include <boost/json/object.hpp>
#include <chrono>
#include <cstdint>
#include <optional>

#include "firn/base/result.h"
#include "firn/iceberg/table_job.h"

namespace firn::iceberg {

struct ExpiryOptions {
  /// Unset: the table property `history.expire.max-snapshot-age-ms`, or five days. A branch's own setting wins.
  std::optional<std::chrono::milliseconds> older_than;
  /// Unset: the table property `history.expire.min-snapshots-to-keep`, or 1. A branch's own setting wins.
  std::optional<std::uint32_t> retain_last;
};

/// Removes expired snapshots and refs, and moves the files that only they reached into the trash.
Task<JobReport> expire_snapshots(const TableJob& job, const ExpiryOptions& options);

struct OrphanOptions {
  std::chrono::milliseconds older_than = std::chrono::hours(72);
  /// No other table keeps files in this table's location. Without it, a remote table's orphans are only reported.
  bool exclusive_location = false;
};

/// Moves files in the table's location that no retained snapshot reaches into the trash.
Task<JobReport> remove_orphans(const TableJob& job, const OrphanOptions& options);

/// Deletes the table's files that have been in the trash for longer than `older_than`.
Task<JobReport> empty_trash(const TableJob& job, std::chrono::milliseconds older_than);
/// Moves the table's files back from the trash. Never overwrites an object.
Task<JobReport> restore_trash(const TableJob& job);
/// The number, size and age of the table's files in the trash.
Task<boost::json::object> describe_trash(const TableJob& job);

}  // namespace firn::iceberg
