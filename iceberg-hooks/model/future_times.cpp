#include "firn/iceberg/future_times.h"

#include <algorithm>
#include <map>
#include <optional>
#include <utility>
#include <vector>

#include "document.h"
#include "firn/base/numbers.h"
#include "firn/iceberg/table_metadata.h"
#include "table_document.h"

namespace firn::iceberg {
namespace {

UnixMs time_of(const json::value& item) { return number(item.as_object(), "timestamp-ms"); }
std::int64_t id_of(const json::value& item) { return number(item.as_object(), "snapshot-id"); }
void set_time(json::value& item, UnixMs time) { item.as_object()["timestamp-ms"] = time; }

/// Dates each snapshot that is after `now` before its children, and at most at `latest`.
void clamp_snapshots(json::array& snapshots, UnixMs now, UnixMs latest) {
  std::vector<json::value*> order;
  for (json::value& snapshot : snapshots) order.push_back(&snapshot);
  std::ranges::stable_sort(order, {}, [](const json::value* each) {
    return std::pair(optional_number(each->as_object(), "sequence-number"), time_of(*each));
  });
  std::map<std::int64_t, UnixMs> limits;
  for (; !order.empty(); order.pop_back()) {
    json::value& snapshot = *order.back();
    json::object& members = snapshot.as_object();
    if (time_of(snapshot) > now) set_time(snapshot, limits.try_emplace(id_of(snapshot), latest).first->second);
    if (is_future(original_time(members), now)) map_in(members, "summary").erase(kOriginalTimeKey);
    const auto parent = optional_number(members, "parent-snapshot-id");
    if (!parent) continue;
    UnixMs& limit = limits.try_emplace(*parent, latest).first->second;
    limit = std::clamp<UnixMs>(time_of(snapshot) - 1, 0, limit);
  }
}

}  // namespace

bool is_by_firn(const json::object& snapshot) {
  return optional_text(child(snapshot, "summary"), "engine-name") == "firn";
}

UnixMs table_time(const json::object& table, UnixMs now) {
  return std::clamp(number(table, "last-updated-ms"), now, std::numeric_limits<UnixMs>::max() / 2);
}

UnixMs latest_time(const json::object& table, const SnapshotHistory& history) {
  UnixMs latest = number(table, "last-updated-ms");
  for (const json::value& file : items(table, "metadata-log")) latest = std::max(latest, time_of(file));
  for (const HistoryList* list : {&history.snapshots, &history.log}) {
    for (const HistoryItem& item : *list) latest = std::max(latest, item.time());
  }
  return latest;
}

UnixMs compaction_time(const TableMetadata& table, bool is_built_in) {
  const HistoryItem& head = *table.history().find_snapshot(table.current_snapshot_id());
  const HistoryList& log = table.history().log;
  const UnixMs time = time_after(std::max(head.time(), log.empty() ? 0 : log.back().time()));
  // Time travel uses a snapshot's schema. Java's catalogs take a snapshot's time for that of the table's last commit.
  const bool has_new_schema =
      optional_number(head.as_object(), "schema-id") != number(table.json(), "current-schema-id");
  return has_new_schema || !is_built_in ? std::max(time, number(table.json(), "last-updated-ms")) : time;
}

UnixMs next_snapshot_time(const TableMetadata& table, UnixMs now) {
  const HistoryItem* const head = table.history().find_snapshot(table.current_snapshot_id());
  if (head == nullptr) return now;
  return std::clamp(time_after(head->time()), now, table_time(table.json(), now) + kClockSkewMaxMs / 2);
}

UnixMs original_time(const json::object& snapshot) {
  const auto stated = parse_number<UnixMs>(optional_text(child(snapshot, "summary"), kOriginalTimeKey).value_or(""));
  return std::max(stated.value_or(0), number(snapshot, "timestamp-ms"));
}

void forget_doubtful_log(json::object& table, SnapshotHistory& unedited, const json::object& snapshot) {
  const auto is_doubtful = [](const json::object* each) {
    return each != nullptr && child(*each, "summary").contains(kDoubtfulTimeKey);
  };
  json::array& log = list_in(table, "snapshot-log");
  if ((unedited.log.empty() && log.empty()) || is_own_compaction(snapshot)) return;
  const std::int64_t id = unedited.log.empty() ? id_of(log.front()) : unedited.log.front().snapshot_id();
  const HistoryItem* const earlier = unedited.find_snapshot(id);
  const json::object* first =
      earlier ? &earlier->as_object() : find_by_id(items(table, "snapshots"), "snapshot-id", id);
  if (!is_doubtful(&snapshot) && !is_doubtful(first)) return;
  unedited.log.clear();
  log.clear();
}

json::array repair_updates() {
  json::object update{{"action", "set-properties"}};
  update["updates"].emplace_object()[kRepairTimesProperty] = "true";
  return json::array(1, std::move(update));
}

void repair_future_times(json::object& table, UnixMs now, UnixMs corrected) {
  const auto is_misdated = [now](const json::value& item) { return time_of(item) > now; };
  json::array &log = list_in(table, "snapshot-log"), &snapshots = list_in(table, "snapshots");
  // The head is known to be current only after all that is not far ahead. Each clamped snapshot needs a millisecond.
  const auto clamped = std::ranges::count_if(snapshots, is_misdated);
  UnixMs start = std::max<UnixMs>(corrected - 1, 0);
  for (const json::array* list : {&log, &snapshots}) {
    for (const json::value& item : *list) {
      if (!is_future(time_of(item), now)) start = std::max(start, time_of(item) + clamped);
    }
  }
  start = std::min(start, now);
  clamp_snapshots(snapshots, now, start);
  if (std::ranges::any_of(log, is_misdated)) {
    log.erase(log.begin(), log.end() - 1);
    set_time(log.back(), start);
  }
  if (number(table, "last-updated-ms") > now) table["last-updated-ms"] = now;
  for (json::value& entry : list_in(table, "metadata-log")) {
    if (is_misdated(entry)) set_time(entry, now);
  }
}

}  // namespace firn::iceberg
