#pragma once

#include <boost/json/object.hpp>
#include <chrono>
#include <cstdint>
#include <functional>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <vector>

#include "firn/base/result.h"
#include "firn/iceberg/table_job.h"

/// Snapshot expiry, orphan removal and the trash (docs/internals/decisions/0044).
///
/// A table from which nothing may be removed gets a report with the reason, not an error.
namespace firn::iceberg {

/// Whether the table property `gc.enabled` allows any removal.
bool is_gc_enabled(const TableMetadata& table);

struct ExpiryOptions {
  /// Unset: the table property `history.expire.max-snapshot-age-ms`, or five days. A branch's own setting wins.
  std::optional<std::chrono::milliseconds> older_than;
  /// Unset: the table property `history.expire.min-snapshots-to-keep`, or 1. A branch's own setting wins.
  std::optional<std::uint32_t> retain_last;
  /// A snapshot also stays for its age limit after it was last current, but at most this long. Unset: no such maximum.
  std::optional<std::chrono::milliseconds> reader_grace_max;
  /// Beyond so many, a branch's snapshots expire before their age. `retain_last` and a branch's own age limit win.
  std::optional<std::uint32_t> snapshots_max;
  /// `snapshots_max` spares the snapshots that were current within this time.
  std::chrono::milliseconds uncounted_age{0};
  /// False: Firn's snapshots belong to the writer's snapshot before them. Together they count as one, and are current
  /// until the next writer commits. True: each counts and replaces its parent, as in an engine's expiry.
  bool counts_own_commits = false;
  /// Creates a restore point for each hour of the history of main that `snapshots_max` removes.
  bool keeps_restore_points = true;
  /// Also removes the metadata files that have left the log, unless kExpireMetadataProperty decides.
  bool removes_metadata_files = false;
  /// Commits wait for this run, so it does not read the remaining snapshots first. No file moves before they are read.
  bool is_urgent = false;
  /// Keeps a restore point for each of so many days and months. With 0, such tags are ordinary ones.
  std::uint32_t daily_points = 0, monthly_points = 0;
};

/// A scan is expected to end within this time. The files of a snapshot, and a metadata file, stay that long after they
/// were last current.
inline constexpr std::chrono::milliseconds kReaderGracePeriod = std::chrono::hours(1);

/// Removes expired snapshots and refs, and moves the files that only they reached into the trash. Without the guard,
/// a run a day later moves them.
Task<JobReport> expire_snapshots(const TableJob& job, const ExpiryOptions& options);
/// The snapshots that an expiry at `time` would remove. Empty if the table's properties forbid expiry. No I/O.
std::set<std::int64_t> snapshots_expiring(const TableMetadata& table, const ExpiryOptions& options, UnixMs time);
/// Moves the files of earlier expiries that are due, and expires nothing. Sets `due_again` while others wait.
/// Removes old metadata files if kExpireMetadataProperty asks for that.
Task<JobReport> finish_expiry(const TableJob& job);
/// Whether an expiry removes the table's old metadata files. `is_wanted` is ExpiryOptions::removes_metadata_files.
bool removes_metadata_files(const TableMetadata& table, bool is_wanted);
/// The lowest number of the current metadata file and those in its log. Files with lower numbers are old.
std::uint32_t first_logged_number(const TableVersion& version);

/// The most snapshots that a count applies to: the writers' on one branch, or in the snapshot log. No I/O.
std::size_t longest_history(const TableMetadata& table);

/// An automatic expiry lets a branch exceed its count by this many snapshots.
constexpr std::uint32_t count_slack(std::uint32_t snapshots_max) { return snapshots_max < 4 ? 1 : snapshots_max / 4; }
/// On a long history, it lets snapshots exceed their age by this much.
constexpr std::int64_t age_slack_ms(std::int64_t age_ms) { return age_ms < 10 * 86'400'000 ? age_ms / 10 : 86'400'000; }

struct CountOutlook {
  bool is_overdue = false;  ///< An automatic expiry would remove something now.
  std::size_t held = 0;     ///< Snapshots beyond the count and its slack that stay for `holder`.
  std::string holder;       ///< Such as "the branch audit".
};
/// `options` must have a count. Empty if the table's properties forbid expiry. No I/O.
CountOutlook count_outlook(const TableMetadata& table, const ExpiryOptions& options, UnixMs time);

/// Puts back the snapshots and refs of the last expiry, or of all within `period`, with their files. Later commits
/// stay. Only for the built-in catalog.
Task<JobReport> undo_expiry(const TableJob& job, std::optional<std::chrono::milliseconds> period);

/// A writer is expected to commit within this time of writing or reading a file. It is the shortest threshold for
/// orphans, and the delay of an expiry's files without the guard.
inline constexpr std::chrono::milliseconds kWriterGracePeriod = std::chrono::hours(24);

/// A time at which the table already had this location.
struct LocationSighting {
  std::string location;
  UnixMs time = 0;
};

struct OrphanOptions {
  std::chrono::milliseconds older_than = std::chrono::hours(72);
  /// The location holds nothing but the table's files. Without it, a run takes only files in the table's data and
  /// metadata folders that are not older than the table, and only reports a remote table's orphans.
  bool exclusive_location = false;
  /// Bounds the table's age once its first metadata files and snapshots are gone.
  LocationSighting first_seen = {};
  /// If set, the run only counts the files that a run at this later time would take.
  std::optional<UnixMs> waits_until = {};
};

/// Moves files in the table's location that no retained snapshot reaches into the trash.
/// Errc::invalid_argument if `older_than` is under a day, unless the run is manual and the table has the guard.
Task<JobReport> remove_orphans(const TableJob& job, const OrphanOptions& options);

/// Why the table's files would keep it from being brought back after a drop. Nothing if they would not.
/// Errc::unprocessable if a manifest cannot be read, or if there are too many files for a quick check.
Task<std::optional<std::string>> find_undrop_obstacle(const TableJob& job);

/// The part of `bytes_deleted` that stays as noncurrent versions under the files' own keys. Absent if none does.
inline constexpr std::string_view kBytesKeptCount = "bytes_kept";

/// Deletes the table's files that have been in the trash for longer than `older_than`. With `deletes_versions`, also
/// the noncurrent versions and delete markers that their moves left in a versioned bucket.
Task<JobReport> empty_trash(const TableJob& job, std::chrono::milliseconds older_than, bool deletes_versions);
/// Moves the table's files back from the trash. Never overwrites an object.
Task<JobReport> restore_trash(const TableJob& job);
/// The number, size and age of the table's files in the trash.
Task<boost::json::object> describe_trash(const TableJob& job);

/// Whether the trash has any version for the table with this UUID.
Task<bool> has_trash(metadata::Client& client, BucketId bucket, std::string uuid);

/// The trash of all tables in one bucket.
struct TrashBucket {
  objects::Store& store;
  const Clock& clock;
  BucketId id;
  std::function<Task<>()> checkpoint;  ///< Called between batches. An error ends the work.
};
/// The UUIDs, in lower case, of the tables that have anything in the trash.
Task<std::vector<std::string>> list_trash_owners(const TrashBucket& bucket);
/// Moves the files of a purge back. Never overwrites an object.
Task<> restore_purged(Runtime& runtime, const TrashBucket& bucket, std::string uuid, UnixMs dropped_ms);
/// As `empty_trash`, for a table that no longer exists. It deletes versions only below `originals_prefix`.
Task<JobReport> empty_abandoned_trash(const TrashBucket& bucket, std::string uuid, std::chrono::milliseconds older_than,
                                      std::optional<std::string> originals_prefix = {});

}  // namespace firn::iceberg
