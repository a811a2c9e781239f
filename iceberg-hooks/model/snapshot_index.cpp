#include "firn/iceberg/snapshot_index.h"

#include <algorithm>
#include "firn/iceberg/json_shape.h"

namespace firn::iceberg {

SnapshotsById snapshots_by_id(const TableMetadata& table) {
  SnapshotsById by_id;
  for (const HistoryItem& each : table.history().snapshots) {
    by_id[each.snapshot_id()] = &each.as_object();
  }
  return by_id;
}

std::vector<const json::object*> ancestors_of(const TableMetadata& table, std::optional<std::int64_t> id) {
  SnapshotsById unvisited = snapshots_by_id(table);
  std::vector<const json::object*> ancestors;
  while (id && unvisited.contains(*id)) {
    ancestors.push_back(unvisited.extract(*id).mapped());
    id = optional_number(*ancestors.back(), "parent-snapshot-id");
  }
  return ancestors;
}

bool is_own_retention(const json::object& snapshot) {
  const json::object& summary = child(snapshot, "summary");
  return optional_text(summary, "operation") == "delete" && optional_text(summary, "firn.job") == "retain";
}

std::vector<UnixMs> last_writes(const TableMetadata& table) {
  const HistoryList& log = table.history().log;
  const UnixMs updated = number(table.json(), "last-updated-ms");  // A writer's clock may be ahead.
  std::vector<UnixMs> times;
  for (auto entry = log.rbegin(); entry != log.rend() && times.size() < 2; ++entry) {
    const HistoryItem* const snapshot = table.history().find_snapshot(entry->snapshot_id());
    if (snapshot && (is_own_compaction(snapshot->as_object()) || is_own_retention(snapshot->as_object()))) continue;
    times.push_back(std::min(entry->time(), updated));
  }
  return times;
}

SnapshotFiles files_of_snapshot(const json::object& snapshot) {
  SnapshotFiles files{.id = number(snapshot, "snapshot-id"),
                      .manifest_list = std::string(optional_text(snapshot, "manifest-list").value_or("")),
                      .parent_id = optional_number(snapshot, "parent-snapshot-id"),
                      .encrypted = snapshot.contains("key-id")};
  if (optional_text(snapshot, "manifest-list")) return files;
  for (const json::value& path : items(snapshot, "manifests")) files.manifests.emplace_back(path.as_string());
  return files;
}

}  // namespace firn::iceberg
