#pragma once

#include <string>
#include <vector>

#include "retention.h"
#include "snapshot_walk.h"
#include "table_scope.h"

namespace firn::iceberg::cleanup {

/// An expiry whose files have not been moved yet. It is stored before the commit, as an Iceberg metadata file with
/// only the expiring snapshots. It merely nominates files: the current table decides which are unreachable.
struct ExpiryRecord {
  std::string key;  ///< Empty if it is not stored.
  UnixMs time = 0;
  UnixMs stored_ms = 0;  ///< By the clock that dates objects.
  Roots roots;
};

/// Oldest first. A record that cannot be parsed has no roots, so its files become orphans.
Task<std::vector<ExpiryRecord>> load_records(const TableJob& job, const TableScope& scope);
/// Returns the key.
Task<std::string> store_record(const TableJob& job, const TableScope& scope, const TableMetadata& table,
                               const SnapshotIds& expiring);
Task<> delete_record(const TableJob& job, std::string key);

}  // namespace firn::iceberg::cleanup
