#pragma once

#include <array>
#include <string_view>

namespace firn::iceberg {

/// A table format that keeps its log in a folder of the table's location.
struct OtherFormat {
  std::string_view name;
  std::string_view folder;
};
inline constexpr auto kOtherFormats = std::to_array<OtherFormat>({{"Delta", "_delta_log/"}, {"Hudi", ".hoodie/"}});

}  // namespace firn::iceberg
