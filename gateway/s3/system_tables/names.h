#pragma once

#include <string>
#include <string_view>
#include <vector>

namespace firn::gateway {

inline constexpr std::string_view kSystemTablesSetting = "systemTables";

/// The value of that setting. Members are stored by position (wire.h).
struct SystemTableNames {
  std::vector<std::string> patterns;

  /// `name` is "NAMESPACE/TABLE".
  bool contains(std::string_view name) const;
};

}  // namespace firn::gateway
