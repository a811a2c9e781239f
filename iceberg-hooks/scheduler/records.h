#pragma once

#include <cstdint>
#include <functional>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "firn/iceberg/scan_log.h"
#include "firn/iceberg/table_space.h"
#include "firn/iceberg/tiering.h"
#include "firn/metadata/entries.h"
#include "firn/metadata/entry_value.h"
#include "firn/metadata/site_settings.h"
#include "policy.h"
#include "table_key.h"

/// The scheduler's entries. All are in the scope of their table's metadata group, unless a comment names another.
/// Members are stored by position: append only.
namespace firn::iceberg {

/// Key: `timed_key` of the table's next job. No value.
inline constexpr std::string_view kTimerKind = "table-timer";
/// Cluster scope. Key: the name of a bucket that may have a trash. No value.
inline constexpr std::string_view kTrashKind = "table-trash";
/// Value: a Policy. For a warehouse, in its bucket's scope under the empty key. For a remote catalog or table, in the
/// cluster scope under its key. A namespace follows its parent: see `policy_key`. A built-in table has its policy in
/// its row.
inline constexpr std::string_view kPolicyKind = metadata::kTablePolicyKind;
/// Key: `share_key`. No value. The node that claims the share removes it.
inline constexpr std::string_view kOfferKind = "table-offer";
/// Key: the table's, a slash, and the key of an object that a shared compaction may have written. No value.
inline constexpr std::string_view kNewFileKind = "table-new-file";

/// The index of a row in `job_kinds`.
enum class JobId : std::uint8_t { compact, expire, orphans, empty_trash, restore_trash, tier, retain };
enum class JobOutcome : std::uint8_t { unchanged, changed, failed };
using Counts = std::vector<std::pair<std::string, std::uint64_t>>;

/// One finished run of a job.
struct JobRecord {
  JobId job = JobId::compact;
  JobOutcome outcome = JobOutcome::unchanged;
  std::string reason;
  Counts counts, skipped;
  bool manual = false, dry_run = false;
  NodeId node;
  UnixMs started_ms = 0, finished_ms = 0;
  std::uint64_t cpu_ms = 0;
};

struct JobSchedule {
  std::optional<UnixMs> due_ms;
  std::uint32_t failures = 0;  ///< Consecutive failures of automatic runs.
  std::optional<JobRecord> last;
};

/// The size and growth of a table's metadata at the last check.
struct GrowthState {
  UnixMs checked_ms = 0;
  std::uint64_t metadata_bytes = 0;
  std::uint64_t bytes_per_day = 0;  ///< 0 if the policy keeps the metadata within its limit.
  bool expires_at_limit = false;
  /// Set if a writer or a branch keeps many more snapshots than the policy's count.
  std::uint64_t held_snapshots = 0;
  std::string holder;
  bool keeps_metadata_files = false;  ///< Nothing removes those that leave the log, and nobody has chosen that.
  /// When the count last made expiry due without effect: the table's number of snapshots. Otherwise 0.
  std::uint64_t snapshots_at_trigger = 0;
  std::uint32_t file_number = 0, swept_file_number = 0;  ///< The metadata file now, and at the last expiry.
};

struct SpaceState {
  std::string bucket;
  TableSpace space;
  UnixMs measured_ms = 0;
  std::optional<UnixMs> due_ms;  ///< Set if the table has changed since.
};

/// Compaction that was due and stayed under a hold, at the last automatic run.
struct HeldState {
  UnixMs since_ms = 0;  ///< 0 if nothing is held.
  std::uint64_t files = 0;
  std::string hold;
  bool is_backlog = false;  ///< So many that queries are slow.
};

/// Checks whether the columns that Firn has chosen helped.
struct ChoiceCheck {
  std::vector<ScanShape> before;  ///< The scans that led to the choice. Empty if there is nothing to check.
  std::string previous_columns;
  bool is_sorted = false;            ///< The table's stored scans began after the sort.
  std::vector<std::string> harmful;  ///< Earlier choices that were undone.
};

struct OrphanState {
  std::string location;  ///< The table's, at the last check.
  UnixMs seen_ms = 0;    ///< The first check that found it at this location.
  /// Set until an automatic run may remove files, which is the orphans' age after this time.
  std::optional<UnixMs> waits_since_ms;
};

/// Key: the table's. Written only under its claim.
struct TableSchedule {
  static constexpr std::string_view kKind = "table-schedule";
  std::string uuid;
  std::string metadata_location;  ///< With `policy`: the inputs from which the due times were computed.
  Policy policy;
  std::vector<JobSchedule> jobs;  ///< By JobId.
  std::optional<UnixMs> timer_ms;
  std::string obstacle;        ///< Why no job could run at the last check.
  std::uint32_t failures = 0;  ///< Consecutive checks that could not load the table.
  std::uint32_t missing = 0;   ///< Consecutive checks at which a remote catalog did not have it.
  TieringState tiering;
  metadata::Revision rules_revision = metadata::kAbsent;  ///< The bucket's lifecycle rules at the last check.
  bool follows_advice = false;                            ///< Its policy leaves the columns to cluster by to Firn.
  std::string chosen_columns;  ///< The columns that Firn has chosen, as in Policy::cluster_by.
  UnixMs chosen_ms = 0;
  /// The bytes that only old snapshots keep, if they are many and no policy decides on expiry. Otherwise 0.
  std::uint64_t excess_history_bytes = 0;
  UnixMs latest_time_ms = 0;  ///< In the metadata of a built-in table, at the last check.
  GrowthState growth;
  SpaceState space;
  HeldState held;
  ChoiceCheck check;
  std::uint64_t partitions = 0;  ///< When its space was measured.
  OrphanState orphans;

  JobSchedule& of(JobId job);
};

/// Key: the table's. Newest first.
struct TableHistory {
  static constexpr std::string_view kKind = "table-history";
  std::vector<JobRecord> records;

  /// Keeps a bounded number of each outcome, so that failures and idle runs never displace real work.
  void add(JobRecord record);
};

/// The right to run jobs on a table. Its revision is the fence. Key: the table's, or the request's for a dry run.
/// Under a `share_key`, it is the right to work on that share.
struct Claim {
  static constexpr std::string_view kKind = "table-claim";
  NodeId node;
  std::string request;          ///< Empty for automatic jobs.
  std::uint32_t takeovers = 0;  ///< The number of earlier attempts whose node was lost.
  std::string slot;             ///< The key of its heartbeat.
};

struct JobProgress {
  std::optional<JobId> job;
  std::uint64_t done = 0, total = 0;
  std::string unit;
  std::string waiting_for;  ///< Empty while the job works.
};

/// Exists as long as its claim, and is rewritten while the job runs. Key: a node's number and a small slot number.
/// Nodes list these instead of the claims, because a listing has to step over every key that was recently removed.
struct Heartbeat {
  static constexpr std::string_view kKind = "table-heartbeat";
  std::string claim_key;
  Claim claim;
  metadata::Revision claim_revision = metadata::kAbsent;  ///< kAbsent: written together with the claim.
  JobProgress progress;
};

/// A part of a compaction that any node may write. Key: `share_key`.
struct ShareRecord {
  static constexpr std::string_view kKind = "table-share";
  std::string description;
  std::optional<std::string> receipt;  ///< Replaces the description when the outputs are stored.
  std::uint64_t cpu_ms = 0;
};

/// A job that an administrator asked for. Key: its id, which sorts by time.
struct JobRequest {
  static constexpr std::string_view kKind = "table-request";
  std::string table;  ///< The key.
  std::string name;
  JobId job = JobId::compact;
  Policy options;  ///< They override the table's policy.
  bool rewrite = false, dry_run = false;
  NodeId node;  ///< The node that received it.
  bool only_deletes = false;
  bool is_at_limit = false;  ///< An expiry that the catalog has asked for, because a commit did not fit.
  /// Set for a restore that undoes expiries: those of so many seconds, or with 0 the last one.
  std::optional<std::uint64_t> undo_seconds;

  const std::string& claim_key(const std::string& id) const { return dry_run ? id : table; }
};

/// Replaces a request, under the same key.
struct RequestResult {
  static constexpr std::string_view kKind = "table-result";
  std::string name;
  JobRecord record;
};

/// Cluster scope. Key: the id of a remote catalog whose polls fail.
struct CatalogFailure {
  static constexpr std::string_view kKind = "table-poll-failure";
  std::string reason;
};

using Changes = std::vector<metadata::EntryChange>;

metadata::EntryChange put_entry(std::string_view kind, std::string key, std::string value = {});
metadata::EntryChange remove_entry(std::string_view kind, std::string key);
template <class Record>
metadata::EntryChange put_record(std::string key, const Record& record) {
  return put_entry(Record::kKind, std::move(key), metadata::encode_value(record));
}

Task<std::optional<metadata::Entry>> read_entry(metadata::Client& client, BucketId scope, std::string_view kind,
                                                std::string key);
template <class Record>
Task<std::optional<Record>> read_record(metadata::Client& client, BucketId scope, std::string key) {
  CO_TRY_LET(const auto entry, co_await read_entry(client, scope, Record::kKind, std::move(key)));
  if (!entry) co_return std::optional<Record>();
  CO_TRY_LET(Record record, metadata::decode_value<Record>(entry->value));
  co_return std::optional(std::move(record));
}

/// Passes each entry of all pages to `visit`, until that returns false.
Task<> for_each_entry(metadata::Client& client, metadata::ListEntries query,
                      const std::function<bool(const metadata::Entry&)>& visit);
/// Passes the TableSchedule entries of each metadata group to `visit`, as `for_each_entry` does.
Task<> for_each_schedule(metadata::Client& client, const std::function<bool(const metadata::Entry&)>& visit);
/// Passes each page of the live tables of a bucket or a group to `visit`.
Task<> for_each_table_page(metadata::Client& client, BucketId scope,
                           const std::function<void(const std::vector<metadata::Table>&)>& visit);

/// Has maintenance check these tables of one group, as after a commit.
Task<> queue_tables(metadata::Client& client, BucketId scope, std::vector<std::string> tables);
/// The sweep looks for the trash of dropped tables only in marked buckets.
Task<> mark_trash_bucket(metadata::Client& client, std::string bucket);
/// Applies one change.
Task<> change_entry(metadata::Client& client, BucketId scope, metadata::EntryChange change);
/// Applies the changes at most once, in the scope of the fence. After Errc::stale_attempt they were not applied.
Task<metadata::Revision> change_fenced(metadata::Client& client, const metadata::EntryFence& fence, Changes changes);
/// Errc::stale_attempt unless the fence is still valid.
Task<> check_fence(metadata::Client& client, const metadata::EntryFence& fence);
/// The changes that remove all entries of a table that no longer exists, except its claim.
Task<Changes> forget_table(metadata::Client& client, BucketId scope, std::string table);

/// The keys of a table's shares begin with its prefix, and sort by index.
std::string share_prefix(std::string_view table);
std::string share_key(std::string_view table, std::size_t index);
/// Nothing for the key of any other claim.
std::optional<TableKey> table_of_share(std::string_view key);

/// One hexadecimal digit for the group, the time as in `timed_key`, and `random`.
std::string request_id(metadata::GroupId group, UnixMs time, std::string_view random);

/// The time and the table of a key that `timed_key` made.
std::pair<UnixMs, std::string> split_timed_key(std::string_view key);

}  // namespace firn::iceberg
