#include "firn/iceberg/future_times.h"

#include <algorithm>
#include <map>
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

void move_snapshot(json::value& snapshot, UnixMs time) {
  if (is_own_compaction(snapshot.as_object())) {
    map_in(snapshot.as_object(), "summary").emplace(kOriginalTimeKey, std::to_string(time_of(snapshot)));
  }
  set_time(snapshot, time);
}

/// The entries at the end of the snapshot log that are not before `limit`.
std::span<json::value> late_entries(json::array& log, UnixMs limit) {
  const auto is_early = [limit](const json::value& entry) { return time_of(entry) < limit; };
  return {std::find_if(log.rbegin(), log.rend(), is_early).base(), log.end()};
}

/// Gives the snapshots from `now` on, their descendants and their log entries consecutive times before `now`. Readers
/// need a child to be later than its parent: a rollback to a time takes the latest ancestor.
void move_late_snapshots(json::object& table, UnixMs now) {
  std::vector<json::value*> late;  // In the order of their commits.
  std::map<std::int64_t, std::size_t> positions;
  UnixMs next = 0;
  for (json::value& snapshot : list_in(table, "snapshots")) {
    const auto parent = optional_number(snapshot.as_object(), "parent-snapshot-id");
    if (time_of(snapshot) >= now || (parent && positions.contains(*parent))) {
      positions[id_of(snapshot)] = late.size();
      late.push_back(&snapshot);
    } else {
      next = std::max(next, time_of(snapshot) + 1);
    }
  }
  json::array& log = list_in(table, "snapshot-log");
  const std::span<json::value> entries = late_entries(log, now);
  if (entries.size() < log.size()) next = std::max(next, time_of(log[log.size() - entries.size() - 1]) + 1);
  next = std::max(next, now - std::ssize(late) - std::ssize(entries));

  std::size_t done = 0;
  for (json::value& entry : entries) {
    const auto found = positions.find(id_of(entry));
    if (found == positions.end() || found->second < done) {
      set_time(entry, next++);
      continue;
    }
    while (done <= found->second) move_snapshot(*late[done++], next++);
    set_time(entry, next - 1);
  }
  while (done < late.size()) move_snapshot(*late[done++], next++);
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

UnixMs original_time(const json::object& snapshot) {
  const auto stated = parse_number<UnixMs>(optional_text(child(snapshot, "summary"), kOriginalTimeKey).value_or(""));
  return std::max(stated.value_or(0), number(snapshot, "timestamp-ms"));
}

void move_compactions_before(json::object& table, const json::object& snapshot) {
  const json::array& logged = items(table, "snapshot-log");
  const UnixMs limit = number(snapshot, "timestamp-ms");
  if (logged.empty() || time_of(logged.back()) < limit) return;
  if (optional_number(snapshot, "parent-snapshot-id") != id_of(logged.back())) return;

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
  if (!std::ranges::all_of(entries, is_compaction)) return;
  const UnixMs earliest = entries.size() == log.size() ? 0 : time_of(log[log.size() - entries.size() - 1]);
  UnixMs next = limit - std::ssize(entries);
  for (json::value& entry : entries) {
    set_time(entry, std::max(next++, earliest));
    move_snapshot(*compactions.at(id_of(entry)), time_of(entry));
  }
}

void repair_future_times(json::object& table, UnixMs now) {
  const UnixMs future = now + kClockSkewMaxMs;
  const auto has_future_time = [&](std::string_view list) {
    return std::ranges::any_of(items(table, list),
                               [future](const json::value& item) { return time_of(item) > future; });
  };
  if (has_future_time("snapshots") || has_future_time("snapshot-log")) move_late_snapshots(table, now);
  const auto repair = [&](json::object& item, std::string_view name) {
    if (number(item, name) > future) item[name] = now;
  };
  repair(table, "last-updated-ms");
  for (const std::string_view list : {"snapshot-log", "metadata-log"}) {
    for (json::value& item : list_in(table, list)) repair(item.as_object(), "timestamp-ms");
  }
}

}  // namespace firn::iceberg
