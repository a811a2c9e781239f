#pragma once

#include <boost/json/object.hpp>
#include <string>

#include "firn/base/result.h"
#include "firn/metadata/catalog.h"

namespace firn::iceberg {

struct SchedulerContext;

/// The server side of `firn table dropped`, `undrop` and `forget`. See docs/internals/decisions/0090.
///
/// Threads: io thread 0. An interrupted command can be repeated.
/// `id` chooses among several dropped tables of one name. Empty: the last one that was dropped.
class DroppedTables {
 public:
  using Json = boost::json::object;

  explicit DroppedTables(SchedulerContext& context) : context_(context) {}

  /// The dropped tables of `warehouse`, or of all if it is empty. Newest first.
  Task<Json> list(std::string warehouse) const;
  /// `new_name` is NAMESPACE.TABLE, or empty for the name that it had.
  Task<Json> undrop(std::string table, std::string id, std::string new_name) const;
  static Result<metadata::TableName> restored_name(const std::string& table, std::string new_name);
  /// Deletes the files that its purge has moved to the trash. It then cannot be brought back.
  Task<Json> forget(std::string table, std::string id) const;

 private:
  SchedulerContext& context_;
};

}  // namespace firn::iceberg
