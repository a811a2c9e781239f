#include "firn/iceberg/future_times.h"

#include <algorithm>
#include <map>
#include <set>
#include <span>
#include <string>
#include <utility>

#include "document.h"
#include "firn/iceberg/table_metadata.h"

namespace firn::iceberg {
namespace {

UnixMs time_of(const json::value& item) { return number(item.as_object(), "timestamp-ms"); }
std::int64_t id_of(const json::value& item) { return number(item.as_object(), "snapshot-id"); }

/// The number of entries at the end of the snapshot log that are not before `limit`.
std::size_t count_late(const json::array& log, UnixMs limit) {
  const auto is_early = [limit](const json::value& entry) { return time_of(entry) < limit; };
  return static_cast<std::size_t>(std::find_if(log.rbegin(), log.rend(), is_early) - log.rbegin());
}

/// A compaction changes no row, so time travel gives the same results with any time between those of its neighbours.
bool only_compactions_are_late(const json::object& table, UnixMs limit) {
  const json::array& log = items(table, "snapshot-log");
  const std::size_t late = count_late(log, limit);
  if (late == 0) return true;
  if (late == log.size()) return false;  // The earlier neighbour has expired.
  // With the time, because a rollback to a compaction does change rows.
  std::set<std::pair<std::int64_t, UnixMs>> compactions;
  for (const json::value& snapshot : items(table, "snapshots")) {
    if (time_of(snapshot) >= limit && is_own_compaction(snapshot.as_object())) {
      compactions.emplace(id_of(snapshot), time_of(snapshot));
    }
  }
  return std::ranges::all_of(std::span(log).last(late), [&](const json::value& entry) {
    return compactions.contains({id_of(entry), time_of(entry)});
  });
}

/// Each gets a time of its own: see `time_after`.
void move_late_snapshots(json::object& table, UnixMs limit) {
  const std::size_t late = count_late(items(table, "snapshot-log"), limit);
  if (late == 0) return;
  json::array& log = list_in(table, "snapshot-log");
  const std::size_t first = log.size() - late;
  const UnixMs earliest = first == 0 ? 0 : time_of(log[first - 1]);
  std::map<std::int64_t, UnixMs> moved;
  for (std::size_t i = first; i < log.size(); ++i) {
    const UnixMs time = std::max(earliest, limit - static_cast<UnixMs>(log.size() - i));
    log[i].as_object()["timestamp-ms"] = time;
    moved.emplace(id_of(log[i]), time);
  }
  for (json::value& item : list_in(table, "snapshots")) {
    const auto found = moved.find(id_of(item));
    if (found == moved.end() || time_of(item) < limit) continue;
    json::object& snapshot = item.as_object();
    if (is_own_compaction(snapshot))
      map_in(snapshot, "summary").emplace(kOriginalTimeKey, std::to_string(time_of(item)));
    snapshot["timestamp-ms"] = found->second;
  }
}

}  // namespace

bool has_own_future_times(const json::object& table, UnixMs now) {
  const UnixMs future = now + kClockSkewMaxMs;
  const auto is_of_writer = [future](const json::value& snapshot) {
    return time_of(snapshot) > future && !is_own_compaction(snapshot.as_object());
  };
  // If a writer's time is in the future too, this clock may be behind.
  return number(table, "last-updated-ms") > future && only_compactions_are_late(table, now) &&
         std::ranges::none_of(items(table, "snapshots"), is_of_writer);
}

void repair_future_times(json::object& table, UnixMs now) {
  const UnixMs future = now + kClockSkewMaxMs;
  if (count_late(items(table, "snapshot-log"), future + 1) > 0) move_late_snapshots(table, now);
  const auto repair = [&](json::object& item, std::string_view name) {
    if (number(item, name) > future) item[name] = now;
  };
  repair(table, "last-updated-ms");
  for (const std::string_view list : {"snapshots", "snapshot-log", "metadata-log"}) {
    for (json::value& item : list_in(table, list)) repair(item.as_object(), "timestamp-ms");
  }
}

void date_compactions_before(json::object& table, UnixMs time) {
  if (only_compactions_are_late(table, time)) move_late_snapshots(table, time);
}

}  // namespace firn::iceberg
