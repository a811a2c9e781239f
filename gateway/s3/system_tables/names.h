#pragma once

#include <string>
#include <string_view>
#include <vector>

#include "firn/gateway/system_tables.h"

namespace firn::gateway {

inline constexpr std::string_view kSystemTablesSetting = "systemTables";

/// The value of that setting. Members are stored by position (wire.h).
struct SystemTableNames {
  std::vector<std::string> patterns;
  std::string token = {};  ///< See SystemWarehouse.

  /// `name` is "NAMESPACE/TABLE".
  bool contains(std::string_view name) const;
};

Task<SystemTableNames> read_system_names(objects::Store& store, BucketId bucket, metadata::ReadToken token = {});

}  // namespace firn::gateway
