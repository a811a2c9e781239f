#pragma once

#include <string_view>

namespace firn::metadata {

/// The files of a system table are below "PREFIX/NAMESPACE/TABLE/": docs/formats/system-tables.md.
inline constexpr std::string_view kSystemTablePrefix = ".firn-system/";

}  // namespace firn::metadata
