#include "snapshot_change.h"

#include <algorithm>
#include <array>
#include <string_view>

#include "branches.h"
#include "firn/iceberg/future_times.h"
#include "firn/iceberg/json_shape.h"
#include "firn/iceberg/snapshot_index.h"
#include "firn/iceberg/writer_positions.h"

namespace firn::iceberg::compaction {
namespace {

/// Files, rows and bytes by FileKind.
struct Tally {
  std::array<std::int64_t, 4> files{}, rows{};
  std::int64_t bytes = 0;

  void add(FileKind kind, std::int64_t records, std::int64_t size_bytes) {
    ++files.at(static_cast<std::size_t>(kind));
    rows.at(static_cast<std::size_t>(kind)) += records;
    bytes += size_bytes;
  }

  /// The specification names removed data differently from removed deletes.
  void write(const std::string& data_verb, const std::string& verb, Summary& summary) const {
    const auto [data, equality, positions, vectors] = files;
    summary[data_verb + "-data-files"] = data;
    summary[data_verb + "-records"] = rows[0];
    summary[verb + "-files-size"] = bytes;
    summary[verb + "-delete-files"] = equality + positions + vectors;
    summary[verb + "-equality-deletes"] = rows[1];
    summary[verb + "-position-deletes"] = rows[2] + rows[3];
    if (verb == "total") return;
    summary[verb + "-equality-delete-files"] = equality;
    summary[verb + "-position-delete-files"] = positions;
    summary[verb + "-dvs"] = vectors;
  }
};

FileKind changed_kind_of(const DataFile& file) {
  if (file.content == FileContent::data) return FileKind::data;
  return file.content_offset ? FileKind::deletion_vector : FileKind::position_deletes;
}

/// A staging branch that stayed behind could not be published again.
std::vector<std::string> moved_branches(const TableMetadata& table) {
  std::vector<std::string> names = staging_branches(table);
  names.insert(names.begin(), "main");
  return names;
}

/// Readers of a stream skip the kinds of snapshot that they were told to, so it takes one that the table's writers use.
std::string_view operation_of(const TableMetadata& table, const SnapshotChange& change) {
  if (change.kind == ChangeKind::retention) return "delete";
  if (!change.shows_as_delete) return "replace";
  const auto overwrites = [](const HistoryItem& snapshot) {
    return optional_text(child(snapshot.as_object(), "summary"), "operation") == "overwrite";
  };
  return std::ranges::any_of(table.history().snapshots, overwrites) ? "overwrite" : "delete";
}

/// The table statistics that describe the rows of the head, or null. Partition statistics count files, so they end.
const json::object* current_statistics(const TableMetadata& table) {
  const json::array& files = items(table.json(), "statistics");
  if (files.empty()) return nullptr;
  for (const json::object* snapshot : ancestors_of(table, table.current_snapshot_id())) {
    for (const json::value& file : files) {
      if (number(file.as_object(), "snapshot-id") == number(*snapshot, "snapshot-id")) return &file.get_object();
    }
    if (optional_text(child(*snapshot, "summary"), "operation") != "replace") break;
  }
  return nullptr;
}

}  // namespace

std::int64_t next_sequence_number(const TableMetadata& table) {
  if (table.format_version() < 2) return 0;
  const auto last = static_cast<std::uint64_t>(number(table.json(), "last-sequence-number"));
  return static_cast<std::int64_t>(last + 1);  // The catalog rejects a number that has wrapped.
}

std::int64_t next_row_id(const TableMetadata& table) {
  return table.format_version() < 3 ? 0 : number(table.json(), "next-row-id");
}

Summary summarize(const View& view, const SnapshotChange& change) {
  Tally added;
  Tally removed;
  Tally total;
  IdSet partitions;
  for (const auto& manifest : view.manifests()) {
    for (const LiveFile& file : manifest->files) {
      const bool goes = change.removed.contains(file.id);
      (goes ? removed : total).add(file.kind, file.records, file.size_bytes);
      if (goes) partitions.insert(file.partition);
    }
  }
  for (const AddedFile& each : change.added) {
    const DataFile& file = each.file;
    for (Tally* tally : {&added, &total}) {
      tally->add(changed_kind_of(file), file.record_count, file.content_size_bytes.value_or(file.size_bytes));
    }
  }
  Summary summary;
  added.write("added", "added", summary);
  removed.write("deleted", "removed", summary);
  total.write("total", "total", summary);
  summary["changed-partition-count"] = std::ssize(partitions);
  summary["manifests-created"] = static_cast<std::int64_t>(change.manifests_created);
  summary["manifests-kept"] = static_cast<std::int64_t>(change.manifests_kept);
  summary["manifests-replaced"] = static_cast<std::int64_t>(view.manifests().size() - change.manifests_kept);
  summary[std::string(kStitchedSizeKey)] = change.stitched_bytes;
  summary[std::string(kConvertedSequenceKey)] = change.converted_sequence_number;
  return summary;
}

Summary with_additions(Summary summary, const View& later) {
  for (const auto& [name, value] : summarize(later, {.manifests_kept = later.manifests().size()}))
    summary[name] += value;
  return summary;
}

json::array commit_requirements(const View& view) {
  json::array requirements;
  if (const std::string_view uuid = view.table().uuid(); !uuid.empty()) {
    requirements.push_back(json::object{{"type", "assert-table-uuid"}, {"uuid", uuid}});
  }
  for (const std::string& branch : moved_branches(view.table())) {
    requirements.push_back(json::object{
        {"type", "assert-ref-snapshot-id"}, {"ref", branch}, {"snapshot-id", number(*view.head(), "snapshot-id")}});
  }
  return requirements;
}

json::array commit_updates(const View& view, const SnapshotChange& change, const Summary& summary, UnixMs now,
                           std::optional<std::size_t> position_depth_max) {
  const TableMetadata& table = view.table();
  const bool keeps_rows = change.kind == ChangeKind::compaction;
  json::object fields{{"operation", operation_of(table, change)}, {"engine-name", "firn"}};
  fields["firn.job"] = keeps_rows ? "compact" : "retain";
  for (const auto& [name, value] : summary) {
    if (value != 0 || name.starts_with("total-")) fields[name] = std::to_string(value);
  }
  if (position_depth_max) {
    const json::object position = position_to_carry(table, *position_depth_max, now);
    fields.insert(position.begin(), position.end());
  }
  const std::vector<std::string> branches = moved_branches(table);
  for (std::size_t i = 1; i < branches.size(); ++i) fields[std::string(kStagingSummaryPrefix) + branches[i]] = "true";
  if (keeps_rows) fields[kOriginalTimeKey] = std::to_string(now);
  // Time travel to the time before a removal must find the rows.
  const UnixMs time = keeps_rows ? compaction_time(table, change.is_built_in) : next_snapshot_time(table, now);
  json::object snapshot{{"snapshot-id", change.snapshot_id},
                        {"parent-snapshot-id", number(*view.head(), "snapshot-id")},
                        {"timestamp-ms", time},
                        {"manifest-list", change.manifest_list},
                        {"schema-id", number(table.json(), "current-schema-id")}};
  snapshot["summary"] = std::move(fields);
  if (table.format_version() >= 2) snapshot["sequence-number"] = next_sequence_number(table);
  if (table.format_version() >= 3) {
    snapshot["first-row-id"] = next_row_id(table);
    snapshot["added-rows"] = change.assigned_row_ids;
  }
  json::object add{{"action", "add-snapshot"}};
  add["snapshot"] = std::move(snapshot);

  json::array updates;
  updates.push_back(std::move(add));
  for (const std::string& branch : branches) {
    json::object move = child(child(table.json(), "refs"), branch);  // Keeps the branch's retention settings.
    move["action"] = "set-snapshot-ref";
    move["ref-name"] = branch;
    move["type"] = "branch";
    move["snapshot-id"] = change.snapshot_id;
    updates.push_back(std::move(move));
  }
  if (const json::object* statistics = keeps_rows ? current_statistics(table) : nullptr) {
    json::object attach{{"action", "set-statistics"}, {"snapshot-id", change.snapshot_id}};
    json::object& file = attach["statistics"].emplace_object() = *statistics;
    file["snapshot-id"] = change.snapshot_id;
    updates.push_back(std::move(attach));
  }
  return updates;
}

}  // namespace firn::iceberg::compaction
