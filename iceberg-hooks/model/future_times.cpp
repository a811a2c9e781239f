#include "firn/iceberg/future_times.h"

#include <algorithm>
#include <map>
#include <set>
#include <span>
#include <string>

#include "document.h"
#include "firn/base/numbers.h"
#include "firn/iceberg/table_metadata.h"
#include "table_document.h"

namespace firn::iceberg {
namespace {

constexpr std::string_view kOriginalTimeKey = "firn.original-timestamp-ms";

UnixMs time_of(const json::value& item) { return number(item.as_object(), "timestamp-ms"); }
std::int64_t id_of(const json::value& item) { return number(item.as_object(), "snapshot-id"); }

/// The number of entries at the end of the snapshot log that are not before `limit`.
std::size_t count_late(const json::array& log, UnixMs limit) {
  const auto is_early = [limit](const json::value& entry) { return time_of(entry) < limit; };
  return static_cast<std::size_t>(std::find_if(log.rbegin(), log.rend(), is_early) - log.rbegin());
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

UnixMs table_time(const json::object& table, UnixMs now) {
  return std::clamp(number(table, "last-updated-ms"), now, std::numeric_limits<UnixMs>::max() / 2);
}

UnixMs next_snapshot_time(const json::object& table, UnixMs now) {
  const auto id = ref_snapshot_id(table, kMainBranch);
  const json::object* head = id ? find_by_id(items(table, "snapshots"), "snapshot-id", *id) : nullptr;
  if (head == nullptr) return now;
  return std::clamp(time_after(number(*head, "timestamp-ms")), now, table_time(table, now) + kClockSkewMaxMs / 2);
}

std::optional<UnixMs> original_time(const json::object& snapshot) {
  return parse_number<UnixMs>(optional_text(child(snapshot, "summary"), kOriginalTimeKey).value_or(""));
}

void move_own_times_before(json::object& table, UnixMs time) {
  const json::array& log = items(table, "snapshot-log");
  const auto late = std::span(log).last(count_late(log, time));
  if (late.empty()) return;
  std::set<std::int64_t> writers;
  for (const json::value& snapshot : items(table, "snapshots")) {
    if (time_of(snapshot) >= time && !is_own_compaction(snapshot.as_object())) writers.insert(id_of(snapshot));
  }
  const auto is_writers = [&writers](const json::value& entry) { return writers.contains(id_of(entry)); };
  if (std::ranges::none_of(late, is_writers)) move_late_snapshots(table, time);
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

}  // namespace firn::iceberg
