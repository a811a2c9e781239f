#pragma once

#include <cstdint>
#include <optional>
#include <set>
#include <string_view>
#include <vector>

#include "firn/base/clock.h"
#include "firn/iceberg/json_shape.h"
#include "firn/iceberg/snapshot_history.h"
#include "schema.h"

namespace firn::iceberg {

/// Applies the updates of one commit to a normalized table document. After an error the document is unusable.
class TableEditor {
 public:
  /// The snapshots and log entries of `table` follow those of `unedited`. An ordinary commit only appends to them. Any
  /// other change first moves all of `unedited` into `table`.
  TableEditor(json::object& table, SnapshotHistory& unedited, UnixMs now, bool is_by_job = false);

  /// Applies all updates in order, then checks the result as a whole.
  Result<> apply(const json::array& updates);
  /// Whether the list of snapshots begins with all earlier ones, unchanged.
  bool has_kept_snapshots() const { return !has_edited_snapshots_ && removed_.empty(); }

 private:
  void make_history_editable();
  bool has_snapshot(std::int64_t id) const;
  const json::object* find_snapshot(std::int64_t id) const;
  /// 0 if the log is empty.
  UnixMs last_logged_time() const;
  Result<> apply_one(std::string_view action, const json::object& update);
  Result<> finish();
  Result<> check_defaults();
  Result<> finish_removals();
  Result<> log_main_branch(bool is_clock_confirmed);
  Result<const Schema*> current_schema();

  Result<> upgrade_format_version(const json::object& update);
  Result<> add_schema(const json::object& update);
  Result<> set_current_schema(const json::object& update);
  Result<> remove_schemas(const json::object& update);
  Result<> add_spec(const json::object& update);
  Result<> set_default_spec(const json::object& update);
  Result<> remove_partition_specs(const json::object& update);
  Result<> add_sort_order(const json::object& update);
  Result<> set_default_sort_order(const json::object& update);
  Result<> add_snapshot(const json::object& update);
  Result<> assign_sequence_and_rows(json::object& snapshot);
  Result<> remove_snapshots(const json::object& update);
  Result<> restore_history(const json::object& update);
  Result<> set_snapshot_ref(const json::object& update);
  Result<> remove_snapshot_ref(const json::object& update);
  Result<> set_statistics(const json::object& update);
  Result<> remove_statistics(const json::object& update);
  Result<> set_partition_statistics(const json::object& update);
  Result<> remove_partition_statistics(const json::object& update);
  Result<> add_encryption_key(const json::object& update);
  Result<> remove_encryption_key(const json::object& update);

  json::object& table_;
  SnapshotHistory& unedited_;
  UnixMs now_;
  bool is_by_job_;
  bool has_edited_snapshots_ = false;
  std::optional<std::int64_t> main_before_;
  std::optional<Schema> current_schema_;  // Parsed at first use.
  std::optional<std::int64_t> last_schema_;
  std::optional<std::int64_t> last_spec_;
  std::optional<std::int64_t> last_order_;
  // Snapshot ids. They are ordered, because clients choose them and could make them collide in a hash table.
  std::vector<std::int64_t> earlier_;  // The snapshots that the table had, or that were restored.
  std::set<std::int64_t> added_;
  std::set<std::int64_t> removed_;  // They stay in the document until `finish`.
};

}  // namespace firn::iceberg
