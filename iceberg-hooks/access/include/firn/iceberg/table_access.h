#pragma once

#include <boost/json/array.hpp>
#include <cstddef>
#include <memory>
#include <optional>
#include <string>

#include "firn/base/result.h"
#include "firn/iceberg/table_metadata.h"
#include "firn/metadata/catalog.h"

namespace firn::iceberg {

struct TableVersion {
  std::string metadata_location;
  std::shared_ptr<const TableMetadata> metadata;
  std::size_t metadata_bytes = 0;  ///< Uncompressed. 0 for a table of a remote catalog.
};

/// One table in its catalog, which is the built-in one or a remote one. Maintenance changes a table only through this.
///
/// Threads: one coroutine.
class TableAccess {
 public:
  virtual ~TableAccess() = default;

  /// WAREHOUSE/NAMESPACE.TABLE, or CATALOG/NAMESPACE.TABLE.
  virtual const std::string& name() const = 0;
  /// The table's id in the built-in catalog. Nothing for a table of a remote catalog, which has no pins.
  virtual std::optional<metadata::TableId> id() const = 0;
  bool in_built_in_catalog() const { return id().has_value(); }

  /// Whether the guard has ever been off. A promotion then pins files that no commit has checked.
  virtual bool was_unguarded() const { return false; }

  /// The current version, with all snapshots. Errc::no_such_table, also if the name now belongs to another table.
  virtual Task<TableVersion> load() = 0;
  /// Sends one commit, with requirements and updates as the REST specification defines them, and never repeats it.
  /// After Errc::ambiguous the commit may have happened or may still happen. After any other error nothing changed.
  /// Errc::commit_conflict: load and try again. Errc::stale_attempt: another node has taken the job over.
  virtual Task<TableVersion> commit(const boost::json::array& requirements, const boost::json::array& updates) = 0;
};

}  // namespace firn::iceberg
