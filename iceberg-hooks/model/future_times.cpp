#include "firn/iceberg/future_times.h"

#include <algorithm>
#include <cstdlib>
#include <map>
#include <optional>
#include <set>
#include <span>
#include <string>
#include <vector>

#include "document.h"
#include "firn/base/numbers.h"
#include "firn/iceberg/table_metadata.h"
#include "table_document.h"

namespace firn::iceberg {
namespace {

constexpr std::string_view kOriginalTimeKey = "firn.original-timestamp-ms";

UnixMs time_of(const json::value& item) { return number(item.as_object(), "timestamp-ms"); }
std::int64_t id_of(const json::value& item) { return number(item.as_object(), "snapshot-id"); }
void set_time(json::value& item, UnixMs time) { item.as_object()["timestamp-ms"] = time; }
UnixMs time_before(UnixMs time) { return std::max<UnixMs>(time - 1, 0); }

std::optional<std::int64_t> parent_of(const json::value& snapshot) {
  return optional_number(snapshot.as_object(), "parent-snapshot-id");
}

/// The snapshot's time before any `redate`.
UnixMs first_time(const json::object& snapshot) {
  const auto stated = optional_text(child(snapshot, "summary"), kOriginalTimeKey);
  return parse_number<UnixMs>(stated.value_or("")).value_or(number(snapshot, "timestamp-ms"));
}

/// Moves a snapshot. Its summary keeps the first time, so that nothing expires earlier.
void redate(json::value& snapshot, UnixMs time) {
  // Format 1 allows a snapshot without a summary, but not a summary without an operation.
  if (!child(snapshot.as_object(), "summary").empty()) {
    map_in(snapshot.as_object(), "summary").emplace(kOriginalTimeKey, std::to_string(time_of(snapshot)));
  }
  set_time(snapshot, time);
}

bool is_of_system_table(const json::value& snapshot) {
  return is_by_firn(snapshot.as_object()) && !child(snapshot.as_object(), "summary").contains("firn.job");
}

/// The entries at the end of the snapshot log that are not before `limit`.
std::span<json::value> late_entries(json::array& log, UnixMs limit) {
  const auto is_early = [limit](const json::value& entry) { return time_of(entry) < limit; };
  return {std::find_if(log.rbegin(), log.rend(), is_early).base(), log.end()};
}

/// Whether the catalog's clock fell behind the table near `time`. Its commits then all get the same time.
bool was_set_back_at(const json::object& table, UnixMs time) {
  const json::array& files = items(table, "metadata-log");
  for (std::size_t i = 0; i < files.size(); ++i) {
    const UnixMs next = i + 1 < files.size() ? time_of(files[i + 1]) : number(table, "last-updated-ms");
    if (next == time_of(files[i]) && std::abs(next - time) <= kClockSkewMaxMs) return true;
  }
  return false;
}

/// Gives each log entry that only followed a wrong one the time of its snapshot back. Returns their positions.
std::set<std::size_t> restore_followers(json::object& table, UnixMs now, UnixMs corrected) {
  std::map<std::int64_t, UnixMs> unlogged;
  for (const json::value& snapshot : items(table, "snapshots")) {
    unlogged[id_of(snapshot)] = std::min(time_of(snapshot), first_time(snapshot.as_object()));
  }
  std::set<std::size_t> restored;
  if (items(table, "snapshot-log").empty()) return restored;
  json::array& log = list_in(table, "snapshot-log");
  UnixMs previous = 0;
  for (std::size_t i = 0; i < log.size(); ++i) {
    const UnixMs time = time_of(log[i]);
    const auto own = unlogged.extract(id_of(log[i]));
    const bool has_followed = own && own.mapped() < time && !is_future(own.mapped(), now) &&
                              (time == previous || time == time_after(previous));
    // A slow writer leaves the same entry, so a time that has passed needs more evidence.
    const bool was_ahead = has_followed && own.mapped() >= corrected && is_future(previous, own.mapped()) &&
                           was_set_back_at(table, previous);
    if (was_ahead || (has_followed && previous > now)) {
      set_time(log[i], own.mapped());
      restored.insert(i);
    }
    previous = time;
  }
  return restored;
}

/// Moves each log entry from `now` on to just before the next one, and likewise the entries that such an entry or a
/// restored one would pass.
void move_late_entries(json::array& log, const std::set<std::size_t>& restored, UnixMs now, UnixMs corrected) {
  const auto first_correct =
      std::ranges::find_if(restored, [&](std::size_t i) { return time_of(log[i]) >= corrected; });
  UnixMs next = now;
  bool has_moved = false;
  for (std::size_t i = log.size(); i-- > 0;) {
    const UnixMs time = time_of(log[i]);
    const bool is_before_correction = first_correct == restored.end() || i < *first_correct;
    if (is_before_correction && is_future(time, now)) next = std::min(next, corrected);
    has_moved = time >= now || (time >= next && (has_moved || restored.contains(i + 1)));
    if (has_moved) set_time(log[i], time_before(next));
    next = time_of(log[i]);
  }
}

/// A registered file may list its snapshots in any order. Those in a cycle come last.
std::vector<json::value*> children_first(json::array& snapshots) {
  std::map<std::int64_t, json::value*> by_id;
  std::map<std::int64_t, std::size_t> children;
  for (json::value& snapshot : snapshots) {
    by_id[id_of(snapshot)] = &snapshot;
    if (const auto parent = parent_of(snapshot)) ++children[*parent];
  }
  std::vector<json::value*> order;
  for (json::value& snapshot : snapshots) {
    for (std::optional id = id_of(snapshot); id && children[*id] == 0 && by_id.contains(*id);) {
      order.push_back(by_id.extract(*id).mapped());
      id = parent_of(*order.back());
      if (id) --children[*id];
    }
  }
  for (const auto& [id, snapshot] : by_id) order.push_back(snapshot);
  return order;
}

/// Moves each snapshot to its log entry if that is earlier, and before its children: a rollback to a time takes the
/// latest ancestor. A child from a slow writer that has not moved itself moves no parent from the past.
void move_late_snapshots(json::object& table, UnixMs now) {
  std::map<std::int64_t, UnixMs> limits;
  const auto limit = [&](std::int64_t id, UnixMs time) {
    UnixMs& known = limits.try_emplace(id, time).first->second;
    return known = std::min(known, time);
  };
  for (const json::value& entry : items(table, "snapshot-log")) limit(id_of(entry), time_of(entry));
  std::set<std::int64_t> late;
  for (const json::value& snapshot : items(table, "snapshots")) {
    if (time_of(snapshot) >= now) late.insert(id_of(snapshot));
  }
  for (json::value* snapshot : children_first(list_in(table, "snapshots"))) {
    const UnixMs latest = limit(id_of(*snapshot), time_before(now));
    const bool moves = time_of(*snapshot) > latest;
    if (late.contains(id_of(*snapshot))) {
      set_time(*snapshot, latest);
    } else if (moves) {
      redate(*snapshot, latest);
    }
    const auto parent = parent_of(*snapshot);
    if (parent && (moves || late.contains(*parent))) limit(*parent, time_before(time_of(*snapshot)));
  }
}

/// A rollback to a time takes the ancestor with the latest time before it, so no snapshot may precede its parent. A
/// child from `corrected` on has the right time, and its parent moves. An earlier child moves itself.
void order_ancestors(json::array& snapshots, UnixMs corrected) {
  std::map<std::int64_t, json::value*> by_id;
  for (json::value& snapshot : snapshots) by_id[id_of(snapshot)] = &snapshot;
  const auto later_parent = [&by_id](const json::value& snapshot) -> json::value* {
    const auto id = parent_of(snapshot);
    const auto found = id ? by_id.find(*id) : by_id.end();
    return found != by_id.end() && time_of(*found->second) > time_of(snapshot) ? found->second : nullptr;
  };
  std::vector<json::value*> order = children_first(snapshots);
  for (const json::value* snapshot : order) {
    json::value* parent = later_parent(*snapshot);
    if (parent != nullptr && time_of(*snapshot) >= corrected) redate(*parent, time_before(time_of(*snapshot)));
  }
  std::ranges::reverse(order);
  for (json::value* snapshot : order) {
    if (const json::value* parent = later_parent(*snapshot)) redate(*snapshot, time_after(time_of(*parent)));
  }
}

}  // namespace

bool is_by_firn(const json::object& snapshot) {
  return optional_text(child(snapshot, "summary"), "engine-name") == "firn";
}

UnixMs table_time(const json::object& table, UnixMs now) {
  return std::clamp(number(table, "last-updated-ms"), now, std::numeric_limits<UnixMs>::max() / 2);
}

UnixMs latest_time(const json::object& table) {
  UnixMs latest = number(table, "last-updated-ms");
  for (const std::string_view list : {"snapshots", "snapshot-log", "metadata-log"}) {
    for (const json::value& item : items(table, list)) latest = std::max(latest, time_of(item));
  }
  return latest;
}

UnixMs latest_time(const TableMetadata& table) {
  UnixMs latest = number(table.json(), "last-updated-ms");
  for (const json::value& file : items(table.json(), "metadata-log")) latest = std::max(latest, time_of(file));
  for (const HistoryList* list : {&table.history().snapshots, &table.history().log}) {
    for (const HistoryItem& item : *list) latest = std::max(latest, item.time());
  }
  return latest;
}

UnixMs next_snapshot_time(const TableMetadata& table, UnixMs now) {
  const HistoryItem* const head = table.history().find_snapshot(table.current_snapshot_id());
  if (head == nullptr) return now;
  return std::clamp(time_after(head->time()), now, table_time(table.json(), now) + kClockSkewMaxMs / 2);
}

UnixMs original_time(const json::object& snapshot) {
  return std::max(first_time(snapshot), number(snapshot, "timestamp-ms"));
}

bool move_compactions_before(json::object& table, const json::object& snapshot) {
  const json::array& logged = items(table, "snapshot-log");
  const UnixMs limit = number(snapshot, "timestamp-ms");
  if (logged.empty() || time_of(logged.back()) < limit) return false;
  if (optional_number(snapshot, "parent-snapshot-id") != id_of(logged.back())) return false;

  std::map<std::int64_t, json::value*> compactions;
  for (json::value& each : list_in(table, "snapshots")) {
    if (time_of(each) >= limit && is_own_compaction(each.as_object())) compactions[id_of(each)] = &each;
  }
  // An entry with another time than its snapshot is a rollback, which does change rows.
  const auto is_compaction = [&compactions](const json::value& entry) {
    const auto found = compactions.find(id_of(entry));
    return found != compactions.end() && time_of(*found->second) == time_of(entry);
  };
  json::array& log = list_in(table, "snapshot-log");
  const std::span<json::value> entries = late_entries(log, limit);
  if (!std::ranges::all_of(entries, is_compaction)) return false;
  const UnixMs earliest = entries.size() == log.size() ? 0 : time_of(log[log.size() - entries.size() - 1]);
  UnixMs next = limit - std::ssize(entries);
  for (json::value& entry : entries) {
    set_time(entry, std::max(next++, earliest));
    redate(*compactions.at(id_of(entry)), time_of(entry));
  }
  return true;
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

Result<> repair_future_times(json::object& table, UnixMs now, UnixMs corrected) {
  const auto is_misdated = [now](const json::value& item) { return time_of(item) > now; };
  const json::array& logged = items(table, "snapshot-log");
  const auto is_far_ahead = [now](const json::value& entry) { return is_future(time_of(entry), now); };
  // A wrong time zone would otherwise move the whole history.
  if (std::ranges::any_of(logged, is_far_ahead) && corrected < time_of(logged.front()) &&
      time_of(logged.front()) < now) {
    return invalid("{} is before the table's history. Give a later time, or true", kRepairTimesProperty);
  }
  const std::set<std::size_t> restored = restore_followers(table, now, corrected);
  if (!restored.empty() || std::ranges::any_of(logged, is_misdated) ||
      std::ranges::any_of(items(table, "snapshots"), is_misdated)) {
    json::array& log = list_in(table, "snapshot-log");
    move_late_entries(log, restored, now, corrected);
    move_late_snapshots(table, now);
    // Nobody says when the clock of a system table was corrected, so only the present is certain.
    if (!log.empty() && std::ranges::any_of(items(table, "snapshots"), is_of_system_table)) {
      log.erase(log.begin(), log.end() - 1);
    }
  }
  order_ancestors(list_in(table, "snapshots"), corrected);
  for (json::value& snapshot : list_in(table, "snapshots")) {
    json::object& members = snapshot.as_object();
    if (is_future(original_time(members), now)) map_in(members, "summary").erase(kOriginalTimeKey);
  }
  if (number(table, "last-updated-ms") > now) table["last-updated-ms"] = now;
  for (json::value& entry : list_in(table, "metadata-log")) {
    if (is_misdated(entry)) set_time(entry, now);
  }
  return {};
}

}  // namespace firn::iceberg
