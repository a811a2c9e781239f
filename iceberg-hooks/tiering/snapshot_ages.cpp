#include "snapshot_ages.h"

#include <algorithm>
#include <functional>
#include <unordered_map>
#include <utility>

#include "firn/iceberg/future_times.h"
#include "firn/iceberg/json_shape.h"

namespace firn::iceberg::tiering {
namespace {

/// Bounds the stored state. A snapshot without its entry only counts as older than it is.
constexpr std::size_t kDeparturesMax = 500;

struct Times {
  UnixMs created_ms = 0;
  UnixMs replaced_ms = 0;  ///< By a child, or by the next entry in the log of the main branch. 0 if there is neither.
};
using TimesById = std::unordered_map<std::int64_t, Times>;

void note_replacement(TimesById& times, std::int64_t id, UnixMs time) {
  const auto found = times.find(id);
  if (found != times.end()) found->second.replaced_ms = std::max(found->second.replaced_ms, time);
}

TimesById times_of(const TableMetadata& table) {
  TimesById times;
  const HistoryList& snapshots = table.history().snapshots;
  for (const HistoryItem& item : snapshots) {
    times[item.snapshot_id()].created_ms = original_time(item.as_object());
  }
  for (const HistoryItem& item : snapshots) {
    const auto parent = item.parent_id();
    if (parent) note_replacement(times, *parent, times.at(item.snapshot_id()).created_ms);
  }
  const HistoryList& log = table.history().log;
  for (std::size_t i = 1; i < log.size(); ++i) {
    note_replacement(times, log[i - 1].snapshot_id(), log[i].time());
  }
  return times;
}

}  // namespace

std::vector<std::int64_t> branch_heads(const TableMetadata& table) {
  std::vector<std::int64_t> heads;
  for (const auto& member : child(table.json(), "refs")) {
    const json::object& ref = member.value().as_object();
    if (text(ref, "type") == "branch") heads.push_back(number(ref, "snapshot-id"));
  }
  std::ranges::sort(heads);
  heads.erase(std::unique(heads.begin(), heads.end()), heads.end());
  return heads;
}

void note_heads(const TableMetadata& table, UnixMs now, std::chrono::milliseconds tolerance, TieringState& state) {
  const TimesById times = times_of(table);
  const std::vector<std::int64_t> before = std::exchange(state.heads, branch_heads(table));
  TieringState::Departures& departures = state.departures;
  std::erase_if(departures, [&](const auto& each) { return !times.contains(each.first); });
  for (const std::int64_t id : before) {
    const auto found = times.find(id);
    if (found == times.end() || std::ranges::binary_search(state.heads, id)) continue;
    if (found->second.replaced_ms < state.checked_ms - tolerance.count()) departures.emplace_back(id, now);
  }
  if (departures.size() > kDeparturesMax) departures.erase(departures.begin(), departures.end() - kDeparturesMax);
  state.checked_ms = now;
}

std::vector<AgedSnapshot> snapshots_by_recency(const TableMetadata& table, const TieringState::Departures& departures) {
  TimesById times = times_of(table);
  for (const auto& [id, time] : departures) note_replacement(times, id, time);
  for (const std::int64_t id : branch_heads(table)) note_replacement(times, id, kNever);
  std::vector<UnixMs> creations;
  for (const auto& [id, each] : times) creations.push_back(each.created_ms);
  std::ranges::sort(creations);

  std::vector<AgedSnapshot> aged;
  for (SnapshotFiles& files : table.snapshots()) {
    const Times& own = times.at(files.id);
    UnixMs left_ms = std::max(own.created_ms, own.replaced_ms);
    if (own.replaced_ms == 0) {
      // It was staged, or its children have expired. The table's next commit is the best estimate.
      const auto next = std::ranges::upper_bound(creations, own.created_ms);
      if (next != creations.end()) left_ms = *next;
    }
    aged.push_back({std::move(files), left_ms});
  }
  std::ranges::stable_sort(aged, std::greater(), &AgedSnapshot::left_ms);
  return aged;
}

}  // namespace firn::iceberg::tiering
