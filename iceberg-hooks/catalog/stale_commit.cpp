#include "stale_commit.h"

#include <algorithm>
#include <array>
#include <limits>
#include <string_view>

#include "firn/base/invariant.h"
#include "firn/base/numbers.h"
#include "firn/base/try.h"
#include "firn/iceberg/future_times.h"
#include "firn/iceberg/json_shape.h"
#include "firn/iceberg/snapshot_index.h"

namespace firn::iceberg {
namespace {

constexpr std::size_t kStaleSnapshotsMax = 16;
/// Updates that do not depend on the head of a branch.
constexpr auto kIndependentActions =
    std::to_array<std::string_view>({"set-properties", "remove-properties", "add-schema", "set-current-schema"});

/// The number of a later snapshot must not overflow.
bool has_room(const TableMetadata& table, std::string_view counter) {
  return optional_number(table.json(), counter).value_or(0) < std::numeric_limits<std::int64_t>::max() / 2;
}

/// Whether a writer that knew the table's format has made an appending snapshot on `parent`.
bool is_movable(const json::object& snapshot, std::optional<std::int64_t> parent, int format_version) {
  const Result<> shaped = check_shape(snapshot, "snapshot",
                                      {{"snapshot-id", Shape::int64},
                                       {"parent-snapshot-id", Shape::int64, kOptional},
                                       {"sequence-number", Shape::count, format_version >= 2},
                                       {"first-row-id", Shape::count, format_version >= 3},
                                       {"timestamp-ms", Shape::count},
                                       {"manifest-list", Shape::string},
                                       {"summary", Shape::string_map}});
  if (!shaped || optional_number(snapshot, "parent-snapshot-id") != parent || find_member(snapshot, "key-id"))
    return false;
  if (format_version >= 2 && number(snapshot, "sequence-number") == 0) return false;
  // A `replace` that adds files keeps the rows, which the writer cannot know of the new head.
  return optional_text(child(snapshot, "summary"), "operation") != "replace";
}

/// Sets the branch and the added snapshots. Returns the snapshot on which the writer has built.
std::optional<std::int64_t> read_updates(const json::array& updates, int format_version, StaleCommit& stale) {
  std::optional<std::int64_t> base, last, branch_head;
  for (const json::value& item : updates) {
    const json::object* update = item.if_object();
    if (!update || !check_shape(*update, "update", {{"action", Shape::string}})) return std::nullopt;
    const std::string_view action = text(*update, "action");
    if (action == "add-snapshot") {
      if (!check_shape(*update, action, {{"snapshot", Shape::object}})) return std::nullopt;
      const json::object& snapshot = child(*update, "snapshot");
      if (!check_shape(snapshot, action, {{"parent-snapshot-id", Shape::int64}})) return std::nullopt;
      if (!base) base = number(snapshot, "parent-snapshot-id");
      if (!is_movable(snapshot, last.value_or(*base), format_version)) return std::nullopt;
      last = number(snapshot, "snapshot-id");
      stale.added.push_back(&snapshot);
    } else if (action == "set-snapshot-ref") {
      const Result<> shaped = check_shape(
          *update, action, {{"ref-name", Shape::string}, {"type", Shape::string}, {"snapshot-id", Shape::int64}});
      if (!shaped || text(*update, "type") != "branch") return std::nullopt;
      if (branch_head && text(*update, "ref-name") != stale.branch) return std::nullopt;
      stale.branch = text(*update, "ref-name");
      branch_head = number(*update, "snapshot-id");
    } else if (std::ranges::count(kIndependentActions, action) == 0) {
      return std::nullopt;
    }
  }
  return last && last == branch_head && stale.added.size() <= kStaleSnapshotsMax ? base : std::nullopt;
}

/// Whether Firn's jobs on another branch, and nothing else, have taken the sequence number of `snapshot`.
bool lost_sequence_number(const TableMetadata& table, const json::object& snapshot) {
  const auto stated = optional_number(snapshot, "sequence-number");
  bool taken = false;
  for (const HistoryItem& each : table.history().snapshots) {
    if (!stated || optional_number(each.as_object(), "sequence-number").value_or(0) < *stated) continue;
    if (!is_own_compaction(each.as_object()) && !is_own_retention(each.as_object())) return false;
    taken = true;
  }
  return taken;
}

/// Sets the head and the base, if only compactions and row retention are between them.
bool follow_compactions(const TableMetadata& table, std::int64_t base, StaleCommit& stale) {
  const json::object& ref = child(child(table.json(), "refs"), stale.branch);
  if (optional_text(ref, "type") != "branch") return false;
  for (const json::object* ancestor : ancestors_of(table, optional_number(ref, "snapshot-id"))) {
    const json::object& snapshot = *ancestor;
    if (!find_member(snapshot, "manifest-list") || find_member(snapshot, "key-id")) return false;
    if (number(snapshot, "snapshot-id") == base) {
      stale.base = &snapshot;
      if (stale.head) return true;
      stale.head = &snapshot;
      return lost_sequence_number(table, *stale.added.front());
    }
    const bool is_retention = is_own_retention(snapshot);
    if (!is_own_compaction(snapshot) && !is_retention) return false;
    stale.missed_retention |= is_retention;
    if (!stale.head) stale.head = &snapshot;
    stale.missed_deletes |= child(snapshot, "summary").contains("added-delete-files");
  }
  return false;
}

/// A replacement of the table has a first snapshot without a parent. Only its numbers can be out of date.
std::optional<StaleCommit> find_replacement(const TableMetadata& table, const TableCommit& commit) {
  StaleCommit stale{.requirements = *commit.requirements};
  std::optional<std::int64_t> last;
  for (const json::value& item : *commit.updates) {
    const json::object* update = item.if_object();
    if (!update || !check_shape(*update, "update", {{"action", Shape::string}})) return std::nullopt;
    if (text(*update, "action") != "add-snapshot") continue;
    if (!check_shape(*update, "update", {{"snapshot", Shape::object}})) return std::nullopt;
    const json::object* snapshot = stale.added.emplace_back(&child(*update, "snapshot"));
    if (!is_movable(*snapshot, last, table.format_version())) return std::nullopt;
    last = number(*snapshot, "snapshot-id");
  }
  if (!last || stale.added.size() > kStaleSnapshotsMax || table.format_version() < 3) return std::nullopt;
  return TableMetadata::check(&table, stale.requirements) ? std::optional(std::move(stale)) : std::nullopt;
}

/// A total that one of the three snapshots lacks is left out.
void correct_totals(json::object& summary, const StaleCommit& stale) {
  const auto total = [](const json::object& snapshot_summary, std::string_view name) {
    return parse_number<std::int64_t>(optional_text(snapshot_summary, name).value_or(""));
  };
  for (const std::string_view name : {"total-records", "total-files-size", "total-data-files", "total-delete-files",
                                      "total-position-deletes", "total-equality-deletes"}) {
    const auto stated = total(summary, name);
    const auto before = total(child(*stale.base, "summary"), name);
    const auto after = total(child(*stale.head, "summary"), name);
    std::int64_t sum = 0;
    if (stated && before && after && !__builtin_sub_overflow(*stated, *before, &sum) &&
        !__builtin_add_overflow(sum, *after, &sum)) {
      summary[name] = std::to_string(sum);
    } else {
      summary.erase(name);
    }
  }
}

}  // namespace

std::optional<StaleCommit> find_stale_commit(const TableMetadata& table, const TableCommit& commit) {
  StaleCommit stale;
  const auto base = read_updates(*commit.updates, table.format_version(), stale);
  if (!has_room(table, "last-sequence-number") || !has_room(table, "next-row-id")) return std::nullopt;
  if (!base) return find_replacement(table, commit);
  if (!follow_compactions(table, *base, stale)) return std::nullopt;
  stale.requirements = *commit.requirements;
  bool asserts_base = false;
  for (json::value& item : stale.requirements) {
    json::object* requirement = item.if_object();
    const bool names_snapshot = requirement && check_shape(*requirement, "requirement",
                                                           {{"ref", Shape::string}, {"snapshot-id", Shape::int64}});
    if (!names_snapshot || text(*requirement, "ref") != stale.branch) continue;
    if (number(*requirement, "snapshot-id") != *base) continue;
    (*requirement)["snapshot-id"] = number(*stale.head, "snapshot-id");
    asserts_base = true;
  }
  if (!asserts_base || !TableMetadata::check(&table, stale.requirements)) return std::nullopt;
  return stale;
}

SnapshotMover::SnapshotMover(const TableMetadata& table, const StaleCommit& stale)
    : stale_(stale),
      format_version_(table.format_version()),
      sequence_number_(format_version_ >= 2 ? number(table.json(), "last-sequence-number") : 0),
      next_row_id_(format_version_ >= 3 ? number(table.json(), "next-row-id") : 0) {}

ManifestListOptions SnapshotMover::next_list() const {
  return {.format_version = format_version_,
          .snapshot_id = number(*stale_.added.at(moved_.size()), "snapshot-id"),
          .parent_snapshot_id = parent() ? optional_number(*parent(), "snapshot-id") : std::nullopt,
          .sequence_number = format_version_ >= 2 ? sequence_number_ + 1 : 0,
          .first_row_id = next_row_id_};
}

void SnapshotMover::move_next(const std::string& manifest_list, std::int64_t added_rows) {
  const ManifestListOptions list = next_list();
  json::object snapshot = *stale_.added.at(moved_.size());
  if (const json::object* const before = parent()) {
    snapshot["parent-snapshot-id"] = number(*before, "snapshot-id");
    snapshot["timestamp-ms"] = std::max(number(snapshot, "timestamp-ms"), time_after(number(*before, "timestamp-ms")));
  }
  snapshot["manifest-list"] = manifest_list;
  if (stale_.head) correct_totals(snapshot["summary"].as_object(), stale_);
  if (format_version_ >= 2) snapshot["sequence-number"] = sequence_number_ = list.sequence_number;
  if (format_version_ >= 3) {
    snapshot["first-row-id"] = list.first_row_id;
    snapshot["added-rows"] = added_rows;
    next_row_id_ += added_rows;
  }
  moved_.push_back(std::move(snapshot));
}

Result<json::array> SnapshotMover::moved_updates(json::array updates) const {
  TRY(FIRN_INVARIANT(moved_.size() == stale_.added.size()));
  auto next = moved_.begin();
  for (json::value& update : updates) {
    if (text(update.as_object(), "action") == "add-snapshot") update.as_object()["snapshot"] = *next++;
  }
  return updates;
}

}  // namespace firn::iceberg
