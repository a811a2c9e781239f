#include "firn/iceberg/future_times.h"

#include <algorithm>
#include <functional>
#include <map>
#include <ranges>
#include <span>
#include <string>
#include <tuple>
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

UnixMs stated_time(const json::object& snapshot, std::string_view key) {
  return parse_number<UnixMs>(optional_text(child(snapshot, "summary"), key).value_or("")).value_or(0);
}

/// Gives each snapshot from `now` on the time of the clock at its commit, if it has one that fits the table's order.
void restore_clock_times(json::object& table, UnixMs now) {
  UnixMs last_correct = 0;
  for (json::value& snapshot : list_in(table, "snapshots")) {
    const UnixMs stated = stated_time(snapshot.as_object(), kClockTimeKey);
    if (time_of(snapshot) >= now && stated > last_correct && stated < now) set_time(snapshot, stated);
    if (time_of(snapshot) < now) last_correct = std::max(last_correct, time_of(snapshot));
  }
}

/// The entries at the end of the snapshot log that are not before `limit`.
std::span<json::value> late_entries(json::array& log, UnixMs limit) {
  const auto is_early = [limit](const json::value& entry) { return time_of(entry) < limit; };
  return {std::find_if(log.rbegin(), log.rend(), is_early).base(), log.end()};
}

/// Moves each log entry from `now` on to just before the next one. An entry that only followed such an entry gets the
/// time of its snapshot back.
void move_late_entries(json::object& table, UnixMs now) {
  std::map<std::int64_t, UnixMs> unlogged;
  for (const json::value& snapshot : items(table, "snapshots")) unlogged[id_of(snapshot)] = time_of(snapshot);
  json::array& log = list_in(table, "snapshot-log");
  UnixMs previous = 0, last_correct = 0;
  for (json::value& entry : log) {
    const UnixMs time = time_of(entry);
    const auto own = unlogged.extract(id_of(entry));
    const bool has_followed = previous >= now && (time == previous || time == time_after(previous));
    if (has_followed && own && own.mapped() > last_correct && own.mapped() < now) set_time(entry, own.mapped());
    if (time_of(entry) < now) last_correct = time_of(entry);
    previous = time;
  }
  UnixMs next = now;
  for (json::value& entry : std::views::reverse(log)) {
    if (time_of(entry) >= now) set_time(entry, time_before(next));
    next = time_of(entry);
  }
}

/// Moves each snapshot from `now` on to its log entry, and before its children: a rollback to a time takes the latest
/// ancestor.
void move_late_snapshots(json::object& table, UnixMs now) {
  std::map<std::int64_t, UnixMs> limits;
  const auto limit = [&](std::int64_t id, UnixMs time) {
    UnixMs& known = limits.try_emplace(id, time).first->second;
    return known = std::min(known, time);
  };
  for (const json::value& entry : items(table, "snapshot-log")) limit(id_of(entry), time_of(entry));
  std::vector<json::value*> children_first;
  for (json::value& snapshot : list_in(table, "snapshots")) children_first.push_back(&snapshot);
  std::ranges::sort(children_first, std::greater(), [now](const json::value* each) {
    const std::int64_t sequence = optional_number(each->as_object(), "sequence-number").value_or(0);
    return std::tuple(time_of(*each) < now, sequence, time_of(*each));
  });
  for (json::value* snapshot : children_first) {
    if (time_of(*snapshot) >= now) set_time(*snapshot, limit(id_of(*snapshot), time_before(now)));
    const auto parent = optional_number(snapshot->as_object(), "parent-snapshot-id");
    if (parent) limit(*parent, time_before(time_of(*snapshot)));
  }
}

}  // namespace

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

UnixMs next_snapshot_time(const json::object& table, UnixMs now) {
  const auto id = ref_snapshot_id(table, kMainBranch);
  const json::object* head = id ? find_by_id(items(table, "snapshots"), "snapshot-id", *id) : nullptr;
  if (head == nullptr) return now;
  return std::clamp(time_after(number(*head, "timestamp-ms")), now, table_time(table, now) + kClockSkewMaxMs / 2);
}

UnixMs original_time(const json::object& snapshot) {
  return std::max(stated_time(snapshot, kOriginalTimeKey), number(snapshot, "timestamp-ms"));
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
    json::value& compaction = *compactions.at(id_of(entry));
    map_in(compaction.as_object(), "summary").emplace(kOriginalTimeKey, std::to_string(time_of(compaction)));
    set_time(entry, std::max(next++, earliest));
    set_time(compaction, time_of(entry));
  }
}

json::array repair_updates() {
  json::object update{{"action", "set-properties"}};
  update["updates"].emplace_object()[kRepairTimesProperty] = "true";
  return json::array(1, std::move(update));
}

void repair_future_times(json::object& table, UnixMs now) {
  const auto is_misdated = [now](const json::value& item) { return is_future(time_of(item), now); };
  if (std::ranges::any_of(items(table, "snapshots"), is_misdated) ||
      std::ranges::any_of(items(table, "snapshot-log"), is_misdated)) {
    restore_clock_times(table, now);
    move_late_entries(table, now);
    move_late_snapshots(table, now);
  }
  for (json::value& snapshot : list_in(table, "snapshots")) {
    json::object& members = snapshot.as_object();
    if (is_future(original_time(members), now)) map_in(members, "summary").erase(kOriginalTimeKey);
  }
  if (is_future(number(table, "last-updated-ms"), now)) table["last-updated-ms"] = now;
  for (json::value& entry : list_in(table, "metadata-log")) {
    if (is_misdated(entry)) set_time(entry, now);
  }
}

}  // namespace firn::iceberg
