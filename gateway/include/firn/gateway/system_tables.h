#pragma once

#include <string>
#include <string_view>

#include "firn/base/result.h"
#include "firn/metadata/model.h"

namespace firn::objects {
class Store;
}

/// System tables are Iceberg tables that only Firn writes: docs/internals/decisions/0080. A bucket's setting lists
/// their names, as "NAMESPACE/TABLE". Both parts consist of ASCII letters, digits, '-' and '_'.
namespace firn::gateway {

inline constexpr std::string_view kReadSystemTable = "firn:ReadSystemTable", kDropSystemTable = "firn:DropSystemTable";

struct SystemWarehouse {
  metadata::Bucket bucket;
  /// Random text that the first reservation chose, for the locations of the tables. A request that was allowed before
  /// then can still create a table with a reserved name, but cannot know this.
  std::string token;
};

/// Creates the bucket if it is missing, for this site alone, and protects the table's name in it. One '*' in the
/// namespace stands for any text. Errc::feature_level_required; unprocessable if the bucket belongs to another account,
/// or a user's table has such a name.
Task<SystemWarehouse> reserve_system_table(objects::Store& store, std::string bucket, std::string name);

/// False if the bucket does not exist.
Task<bool> is_system_table(objects::Store& store, std::string bucket, std::string name);

}  // namespace firn::gateway
