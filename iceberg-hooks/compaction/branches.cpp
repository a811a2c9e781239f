#include "branches.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <cstdint>
#include <limits>
#include <unordered_map>
#include <unordered_set>

#include "firn/iceberg/json_shape.h"
#include "firn/iceberg/snapshot_index.h"

namespace firn::iceberg::compaction {
namespace {

/// Leaves room to add periods.
UnixMs time_in(const json::object& holder, std::string_view name = "timestamp-ms") {
  return std::clamp<UnixMs>(number(holder, name), 0, std::numeric_limits<UnixMs>::max() / 2);
}

/// Whether the table's latest change was a fast-forward of main. Only then was each branch at its head there first. A
/// commit to main is logged with its snapshot's time, and a rollback leads to an older snapshot.
bool was_just_fast_forwarded(const TableMetadata& table, const SnapshotsById& by_id) {
  const HistoryList& log = table.history().log;
  if (log.empty()) return false;
  const json::object& head = *by_id.at(table.current_snapshot_id().value());
  const UnixMs moved = time_in(log.back().as_object());
  if (moved == time_in(head) || moved != time_in(table.json(), "last-updated-ms")) return false;
  const auto previous = by_id.find(log.size() > 1 ? log[log.size() - 2].snapshot_id() : -1);
  return previous == by_id.end() || time_in(*previous->second) <= time_in(head);
}

/// The snapshots that were main's head, or were cherry-picked. The ids are decimal, as in a summary.
std::unordered_set<std::string> published_snapshots(const TableMetadata& table) {
  std::unordered_set<std::string> ids;
  for (const HistoryItem& entry : table.history().log) ids.insert(std::to_string(entry.snapshot_id()));
  for (const HistoryItem& each : table.history().snapshots) {
    const auto source = optional_text(child(each.as_object(), "summary"), "source-snapshot-id");
    if (source) ids.emplace(*source);
  }
  return ids;
}

/// The snapshots that have `root` as an ancestor, without `root`.
SnapshotsById descendants_of(const TableMetadata& table, std::int64_t root) {
  std::unordered_multimap<std::int64_t, const json::object*> children;
  for (const HistoryItem& each : table.history().snapshots) {
    const auto parent = each.parent_id();
    if (parent) children.emplace(*parent, &each.as_object());
  }
  SnapshotsById found;
  for (std::vector<std::int64_t> pending{root}; !pending.empty();) {
    const auto [begin, end] = children.equal_range(pending.back());
    pending.pop_back();
    for (auto each = begin; each != end; ++each) {
      const std::int64_t id = number(*each->second, "snapshot-id");
      if (id != root && found.emplace(id, each->second).second) pending.push_back(id);
    }
  }
  return found;
}

}  // namespace

std::vector<std::string> staging_branches(const TableMetadata& table) {
  const auto head = table.current_snapshot_id();
  std::vector<std::string> names;
  for (const auto& each : child(table.json(), "refs")) {
    const json::object& ref = each.value().as_object();
    if (each.key() != "main" && text(ref, "type") == "branch" && number(ref, "snapshot-id") == head) {
      names.emplace_back(each.key());
    }
  }
  if (names.empty() || was_just_fast_forwarded(table, snapshots_by_id(table))) return names;
  std::erase_if(names, [&](const std::string& name) {
    const std::string key = std::string(kStagingSummaryPrefix) + name;
    return std::ranges::none_of(table.history().snapshots, [&](const HistoryItem& each) {
      const json::object& snapshot = each.as_object();
      return (is_own_compaction(snapshot) || is_own_retention(snapshot)) && child(snapshot, "summary").contains(key);
    });
  });
  return names;
}

std::vector<Publishable> find_publishable(const TableMetadata& table) {
  constexpr std::size_t kNameBytesMax = 100;  // The table's schedule stores the name.
  std::vector<Publishable> found;
  const auto head = table.current_snapshot_id();
  if (!head) return found;
  const auto note = [&found](UnixMs time, std::string_view name, bool is_ahead) {
    found.push_back({time, std::string(name.size() > kNameBytesMax ? "" : name), is_ahead});
  };
  const auto descendants = descendants_of(table, *head);
  const std::vector<std::string> staging = staging_branches(table);
  for (const auto& each : child(table.json(), "refs")) {
    const json::object& ref = each.value().as_object();
    if (each.key() == "main" || text(ref, "type") != "branch") continue;
    const std::int64_t id = number(ref, "snapshot-id");
    // The creation of a branch has no time of its own.
    if (id == *head && std::ranges::count(staging, std::string(each.key())) == 0) {
      note(time_in(table.json(), "last-updated-ms"), each.key(), false);
    }
    const auto ahead = descendants.find(id);
    if (ahead != descendants.end()) note(time_in(*ahead->second), each.key(), true);
  }
  if (descendants.empty()) return found;
  const auto published = published_snapshots(table);  // These descend from the head after a rollback.
  for (const auto& [id, snapshot] : descendants) {
    const auto staged = optional_text(child(*snapshot, "summary"), "wap.id");
    if (!staged || published.contains(std::to_string(id))) continue;
    note(time_in(*snapshot), "wap.id " + std::string(*staged), true);
  }
  return found;
}

std::string fast_forward_warning(const TableMetadata& table, bool dry_run) {
  constexpr std::size_t kNamesMax = 5;
  std::vector<std::string> names;
  for (const Publishable& each : find_publishable(table)) {
    if (each.is_ahead) names.push_back(each.name.empty() ? "a long name" : each.name);
  }
  if (names.empty()) return {};
  std::ranges::sort(names);
  if (const std::size_t count = names.size(); count > kNamesMax) {
    names.resize(kNamesMax);
    names.push_back(fmt::format("{} more", count - kNamesMax));
  }
  return fmt::format("Warning: main {} under unpublished commits ({}), so a fast-forward to them {} fail.",
                     dry_run ? "would move" : "has moved", fmt::join(names, ", "), dry_run ? "would" : "will");
}

}  // namespace firn::iceberg::compaction
