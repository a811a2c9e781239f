#pragma once

#include <string_view>

#include "firn/metadata/trash_keys.h"

namespace firn::metadata {

/// The files of a system table are below "PREFIX/NAMESPACE/TABLE/": docs/internals/formats/system-tables.md.
inline constexpr std::string_view kSystemTablePrefix = ".firn-system/";

/// Also in the trash.
inline bool is_system_table_file(std::string_view key) { return key_before_trash(key).starts_with(kSystemTablePrefix); }

}  // namespace firn::metadata
