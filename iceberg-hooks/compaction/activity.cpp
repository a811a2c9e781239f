#include "activity.h"

#include <algorithm>

#include "firn/iceberg/future_times.h"
#include "firn/iceberg/json_shape.h"

namespace firn::iceberg::compaction {

Activity::Activity(const View& view) : view_(view) {
  std::unordered_map<std::int64_t, std::int64_t> parents;
  for (const HistoryItem& item : view.table().history().snapshots) {
    const json::object& snapshot = item.as_object();
    const json::object& summary = child(snapshot, "summary");
    const std::int64_t id = number(snapshot, "snapshot-id");
    // Upserts are overwrites too, but they remove no data file.
    const bool overwrites = optional_text(summary, "operation") == "overwrite" &&
                            optional_text(summary, "deleted-data-files").value_or("0") != "0";
    constexpr UnixMs kTimeMax = std::numeric_limits<UnixMs>::max() / 2;  // Leaves room to add periods.
    commits_[id] = {std::min(original_time(snapshot), kTimeMax), overwrites};
    if (const auto parent = optional_number(snapshot, "parent-snapshot-id")) parents[id] = *parent;
  }
  for (auto id = view.table().current_snapshot_id(); id && commits_.contains(*id);) {
    oldest_ancestor_ = commits_[*id].time;
    const auto parent = parents.extract(*id);
    id = parent ? std::optional(parent.mapped()) : std::nullopt;
  }
}

UnixMs Activity::committed_at(const LiveFile& file) const {
  const auto commit = commits_.find(file.snapshot_id);
  return commit != commits_.end() ? commit->second.time : std::min(oldest_ancestor_, file.manifest->read_at);
}

bool Activity::names_earlier_files(const LiveFile& deletes) const {
  if (deletes.scope == LiveFile::Scope::unknown) return true;
  return std::ranges::any_of(deletes.targets, [&](const Id& target) {
    const LiveFile* data = view_.find(target);
    return data && data->snapshot_id != deletes.snapshot_id;
  });
}

UnixMs Activity::last_commit(const Partition& partition) const {
  UnixMs last = 0;
  for (const Files* files : {&partition.data, &partition.equality, &partition.positions}) {
    for (const LiveFile* file : *files) last = std::max(last, committed_at(*file));
  }
  return last;
}

std::optional<UnixMs> Activity::last_contested(const Partition& partition) const {
  std::optional<UnixMs> last;
  for (const LiveFile* deletes : partition.positions) {
    if (!deletes->by_firn && names_earlier_files(*deletes)) last = std::max(last.value_or(0), committed_at(*deletes));
  }
  for (const LiveFile* data : partition.data) {
    const auto commit = commits_.find(data->snapshot_id);
    if (commit != commits_.end() && commit->second.overwrites) last = std::max(last.value_or(0), commit->second.time);
  }
  return last;
}

}  // namespace firn::iceberg::compaction
