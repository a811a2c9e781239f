#pragma once

#include <boost/json/object.hpp>
#include <chrono>
#include <cstdint>
#include <functional>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "firn/base/result.h"
#include "firn/iceberg/table_job.h"

/// Snapshot expiry, orphan removal and the trash (docs/decisions/0044).
///
/// A table from which nothing may be removed gets a report with the reason, not an error.
namespace firn::iceberg {

struct ExpiryOptions {
  /// Unset: the table property `history.expire.max-snapshot-age-ms`, or five days. A branch's own setting wins.
  std::optional<std::chrono::milliseconds> older_than;
  /// Unset: the table property `history.expire.min-snapshots-to-keep`, or 1. A branch's own setting wins.
  std::optional<std::uint32_t> retain_last;
  /// A snapshot also stays for its age limit after it was last current, but at most this long. Unset: no such maximum.
  std::optional<std::chrono::milliseconds> reader_grace_max;
};

/// Removes expired snapshots and refs, and moves the files that only they reached into the trash. Without the guard,
/// a run a day later moves them.
Task<JobReport> expire_snapshots(const TableJob& job, const ExpiryOptions& options);
/// The snapshots that an expiry at `time` would remove. Empty if the table's properties forbid expiry. No I/O.
std::set<std::int64_t> snapshots_expiring(const TableMetadata& table, const ExpiryOptions& options, UnixMs time);
/// Moves the files of earlier expiries that are due, and expires nothing. Sets `due_again` while others wait.
Task<JobReport> finish_expiry(const TableJob& job);

/// A writer is expected to commit within this time of writing or reading a file. It is the shortest threshold for
/// orphans, and the delay of an expiry's files without the guard.
inline constexpr std::chrono::milliseconds kWriterGracePeriod = std::chrono::hours(24);

struct OrphanOptions {
  std::chrono::milliseconds older_than = std::chrono::hours(72);
  /// No other table keeps files in this table's location. Without it, a remote table's orphans are only reported.
  bool exclusive_location = false;
};

/// Moves files in the table's location that no retained snapshot reaches into the trash.
/// Errc::invalid_argument if `older_than` is under a day, unless the run is manual and the table has the guard.
Task<JobReport> remove_orphans(const TableJob& job, const OrphanOptions& options);

/// Deletes the table's files that have been in the trash for longer than `older_than`.
Task<JobReport> empty_trash(const TableJob& job, std::chrono::milliseconds older_than);
/// Moves the table's files back from the trash. Never overwrites an object.
Task<JobReport> restore_trash(const TableJob& job);
/// The number, size and age of the table's files in the trash.
Task<boost::json::object> describe_trash(const TableJob& job);

/// Whether the trash has any version for the table with this UUID.
Task<bool> has_trash(metadata::Client& client, BucketId bucket, std::string uuid);

/// The trash of all tables in one bucket.
struct TrashBucket {
  objects::Store& store;
  Clock& clock;
  BucketId id;
  std::function<Task<>()> checkpoint;  ///< Called between batches. An error ends the work.
};
/// The UUIDs, in lower case, of the tables that have anything in the trash.
Task<std::vector<std::string>> list_trash_owners(const TrashBucket& bucket);
/// As `empty_trash`, for a table that no longer exists.
Task<JobReport> empty_abandoned_trash(const TrashBucket& bucket, std::string uuid,
                                      std::chrono::milliseconds older_than);

}  // namespace firn::iceberg
