#pragma once

#include <memory>
#include <optional>
#include <string>
#include <string_view>

#include "context.h"
#include "firn/iceberg/remote_catalogs.h"
#include "firn/iceberg/table_access.h"
#include "firn/iceberg/table_job.h"
#include "policy.h"
#include "table_key.h"

/// Finds and opens tables, whichever catalog they are in.
namespace firn::iceberg {

/// The part of a table's name before the slash. Exactly one member is set.
struct TableScope {
  std::optional<RemoteCatalog> catalog;
  std::optional<metadata::Bucket> warehouse;
};
/// Errc::no_such_bucket if it is neither.
Task<TableScope> find_scope(SchedulerContext& context, const std::string& name);

struct FoundTable {
  TableKey key;
  std::string name;
  std::optional<metadata::Table> row;  ///< For the built-in catalog.
};
/// Errc::no_such_table. A remote catalog that cannot be reached is assumed to have the table.
Task<FoundTable> find_table(SchedulerContext& context, const std::string& name);

struct OpenTable {
  std::unique_ptr<TableAccess> access;
  TableVersion version;
  metadata::Bucket bucket;
  std::optional<metadata::Table> row;
};
/// Commits through the result fail with Errc::stale_attempt once `fence` is invalid.
/// Errc::no_such_table if the table or its catalog is gone, and unprocessable if Firn must not maintain it.
Task<OpenTable> open_table(SchedulerContext& context, const TableKey& key, std::optional<metadata::EntryFence> fence);

/// A job that only reads.
TableJob reading_job(SchedulerContext& context, const OpenTable& table, JobControl& control);

/// Null if the table could not be opened.
const TableMetadata* metadata_or_null(const Result<OpenTable>& table);

inline constexpr std::string_view kUnpinnedObstacle =
    "The table is not fully pinned: its files are still being checked, or some are unreadable. The log names those, "
    "and an expiry can remove their snapshots.";

/// Why no job may run on the table, or with `needs_pins` none that needs them. Empty if jobs may run.
Task<std::string> find_obstacle(SchedulerContext& context, const OpenTable& table, bool needs_pins);

/// An empty value is the empty policy.
Result<Policy> decode_policy(std::string_view value);
Task<Policy> read_policy(SchedulerContext& context, BucketId scope, std::string key);
/// The key of a namespace's policy, or without levels that of the warehouse or catalog of `key`. Its scope is the key's
/// bucket, which for a remote table is the cluster's scope.
std::string policy_key(const TableKey& key, metadata::NamespaceName levels);
/// The policies of the warehouse or catalog of `key`, and of the namespaces on `path`.
Task<PolicyLevels> read_policies_above(SchedulerContext& context, const TableKey& key,
                                       const metadata::NamespaceName& path);
/// `row` is that of a built-in table. A remote table's own policy is ignored if it was set for another UUID than that
/// of `table`, which is null if it could not be loaded.
Task<PolicyLevels> read_policies(SchedulerContext& context, const TableKey& key,
                                 const std::optional<metadata::Table>& row, const TableMetadata* table);

/// Empty if the table or its catalog is gone.
Task<std::string> name_of_table(SchedulerContext& context, const TableKey& key);
/// The name of the bucket of a built-in table.
std::string warehouse_of(const metadata::Table& row);

}  // namespace firn::iceberg
