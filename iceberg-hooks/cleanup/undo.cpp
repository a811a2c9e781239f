// Undoes expiries from their records.
#include <fmt/format.h>

#include <algorithm>
#include <utility>

#include "expiry_records.h"
#include "firn/base/time_formats.h"
#include "firn/iceberg/charged.h"
#include "firn/iceberg/cleanup.h"
#include "firn/iceberg/expired_history.h"
#include "firn/iceberg/json_shape.h"
#include "firn/iceberg/read_object.h"
#include "firn/iceberg/snapshot_index.h"
#include "firn/iceberg/trash_layout.h"
#include "firn/iceberg/wording.h"
#include "trash.h"

namespace firn::iceberg {
namespace cleanup {
namespace {

/// The expiries to undo.
struct Undoing {
  json::array histories;  ///< Newest first.
  SnapshotIds snapshots;  ///< The snapshots missing from the table.
  UnixMs since = 0;       ///< The time of the oldest.
};

/// A ref can return only to a snapshot that is `present` or `returning`.
bool lacks_a_ref(const TableMetadata& table, const TableMetadata& history, const SnapshotsById& present,
                 const SnapshotIds& returning) {
  const json::value* removed = find_member(history.json(), kRemovedRefsMember);
  const auto can_return = [&](const auto& ref) {
    if (!ref.value().is_object() || child(table.json(), "refs").contains(ref.key())) return false;
    const json::value* id = find_member(ref.value().get_object(), "snapshot-id");
    return id != nullptr && id->is_int64() &&
           (present.contains(id->get_int64()) || returning.contains(id->get_int64()));
  };
  return removed != nullptr && removed->is_object() && std::ranges::any_of(removed->get_object(), can_return);
}

/// Skips the expiries whose snapshots and refs the table has: those that never committed, and those that were undone.
Task<Undoing> select_expiries(const TableJob& job, const TableScope& scope, const TableVersion& version,
                              std::optional<std::chrono::milliseconds> period) {
  CO_TRY_LET(std::vector<ExpiryRecord> records, co_await list_records(job, scope, kUndoFolder));
  CO_TRY_LET(const std::vector<ExpiryRecord> pending, co_await list_records(job, scope, kPendingFolder));
  records.insert(records.end(), pending.begin(), pending.end());
  std::ranges::sort(records, std::greater(), &ExpiryRecord::time);
  const SnapshotsById present = snapshots_by_id(*version.metadata);
  Undoing undoing;
  std::size_t bytes = 0;
  for (const ExpiryRecord& record : records) {
    if (period ? job.clock.now_unix_ms() - record.time > period->count() : !undoing.histories.empty()) break;
    CO_TRY(co_await job.control.checkpoint());
    CO_TRY_LET(const std::string file, co_await read_object(job.store, job.bucket.id, record.key, kMetadataBytesMax));
    const std::function<Result<TableMetadata>()> parse = [&file] { return TableMetadata::parse(file); };
    const Result<TableMetadata> history = co_await run_charged(job, parse);
    if (!history) co_return refusal(fmt::format("The record {} is invalid.", record.key));
    const std::size_t known = undoing.snapshots.size();
    for (const SnapshotFiles& snapshot : history->snapshots()) {
      if (!present.contains(snapshot.id)) undoing.snapshots.insert(snapshot.id);
    }
    if (undoing.snapshots.size() == known && !lacks_a_ref(*version.metadata, *history, present, undoing.snapshots))
      continue;
    bytes += file.size();
    if (bytes + version.metadata_bytes > kMetadataBytesMax) {
      co_return refusal(fmt::format("With the expiry of {}, the metadata would exceed its limit of {} MiB.",
                                    readable_utc(record.time), kMetadataBytesMax >> 20));
    }
    undoing.histories.push_back(history->complete_json());
    undoing.since = record.time;
  }
  co_return undoing;
}

}  // namespace
}  // namespace cleanup

Task<JobReport> undo_expiry(const TableJob& job, std::optional<std::chrono::milliseconds> period) {
  if (!job.table.in_built_in_catalog()) co_return cleanup::refusal("Only the built-in catalog can undo an expiry.");
  CO_TRY_LET(const TableVersion version, co_await job.table.load());
  CO_TRY_LET(const cleanup::TableScope scope, co_await cleanup::scope_of(job, *version.metadata));
  CO_TRY_LET(cleanup::Undoing undoing, co_await cleanup::select_expiries(job, scope, version, period));
  JobReport report{.reason = "The trash has no expiry to undo."};
  if (undoing.histories.empty()) co_return report;
  CO_TRY(co_await cleanup::restore_since(job, scope.uuid, undoing.since, report));
  report.changed = true;
  report.counts["snapshots_restored"] = undoing.snapshots.size();
  report.reason = fmt::format("{} the refs and {} that expired since {}, and {} from the trash.",
                              job.dry_run ? "Would restore" : "Restored", counted(undoing.snapshots.size(), "snapshot"),
                              readable_utc(undoing.since), counted(report.counts["files_restored"], "file"));
  if (job.dry_run) co_return report;
  json::object update{{"action", kRestoreHistoryAction}};
  update["histories"] = std::move(undoing.histories);
  json::array requirements, updates;
  requirements.push_back(json::object{{"type", "assert-table-uuid"}, {"uuid", version.metadata->uuid()}});
  updates.push_back(std::move(update));
  // The commit pins the files of these snapshots, and fails if one is missing.
  CO_TRY(co_await job.table.commit(requirements, updates));
  co_return report;
}

}  // namespace firn::iceberg
