#pragma once

#include <optional>

#include "firn/iceberg/catalog.h"
#include "reader/run_context.h"

namespace firn::bucket_backup {

/// Registers the namespaces, tables and views of a point, whose files must be restored. A rejection by the catalog is
/// a failure in the report.
class TableRestorer {
 public:
  /// `is_new_bucket`: a table that exists is then the work of an earlier attempt, even if it has changed since.
  TableRestorer(const RunContext& context, iceberg::Catalog& catalog, metadata::Bucket bucket, bool is_new_bucket)
      : context_(context), catalog_(catalog), caller_{.warehouse = std::move(bucket)}, is_new_bucket_(is_new_bucket) {}

  /// Creates the namespace with the properties that the point has for it, unless it exists.
  Task<> restore_namespace(const metadata::NamespaceName& levels, const metadata::NameValues& properties);
  /// The same for the namespace of a name, and those above it.
  Task<> restore_namespaces_of(const metadata::TableName& name);
  Task<std::optional<metadata::Table>> find(const metadata::TableName& name);
  /// Under its own name. A table that exists with other metadata is replaced only on request.
  Task<> restore(const PointTable& table);
  /// Under another name, as a new table that shares the files and deletes none.
  Task<> restore_as(const PointTable& table, const metadata::TableName& name);

 private:
  Task<> report_rejection(const PointTable& table, Task<> work);
  Task<> register_table(const PointTable& table);
  Task<> register_copy(const PointTable& table, const metadata::TableName& name);

  const RunContext& context_;
  iceberg::Catalog& catalog_;
  const iceberg::Caller caller_;
  const bool is_new_bucket_;
  std::uint64_t restored_ = 0;
};

}  // namespace firn::bucket_backup
