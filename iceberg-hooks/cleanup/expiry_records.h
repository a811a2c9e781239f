#pragma once

#include <chrono>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "retention.h"
#include "snapshot_walk.h"
#include "table_scope.h"

namespace firn::iceberg::cleanup {

/// One expiry. It is stored before the commit, as an Iceberg metadata file with only the expiring snapshots. It merely
/// nominates files: the current table decides which are unreachable.
struct ExpiryRecord {
  std::string key;  ///< Empty if it is not stored.
  UnixMs time = 0;
  UnixMs stored_ms = 0;                 ///< By the clock that dates objects.
  std::optional<UnixMs> current_until;  ///< As in ExpiryPlan.
  std::optional<Roots> roots;           ///< Set by `load_roots`.

  /// When its files may move. `in_batches` delays those that must wait anyway to a full hour, because each move reads
  /// all retained snapshots.
  UnixMs due_time(const TableScope& scope, std::chrono::milliseconds reader_grace, bool in_batches) const;
};

/// The records in kPendingFolder or kUndoFolder, oldest first.
Task<std::vector<ExpiryRecord>> list_records(const TableJob& job, const TableScope& scope, std::string_view folder);
/// A record that cannot be parsed has empty roots, so its files become orphans.
Task<> load_roots(const TableJob& job, ExpiryRecord& record);
/// Returns the key.
Task<std::string> store_record(const TableJob& job, const TableScope& scope, const TableMetadata& table,
                               const ExpiryPlan& plan);
/// Moves a pending record to kUndoFolder. Deletes that of a remote table, whose expiry cannot be undone.
Task<> retire_record(const TableJob& job, std::string_view uuid, std::string key);
Task<> delete_record(const TableJob& job, std::string key);

}  // namespace firn::iceberg::cleanup
