#pragma once

#include <algorithm>
#include <array>
#include <string_view>

namespace firn {

/// File systems, desktops and version control leave such entries in a directory that is otherwise empty.
inline bool is_harmless_entry(std::string_view name) {
  constexpr auto kNames = std::to_array<std::string_view>(
      {"lost+found", ".snapshot", ".snapshots", ".zfs", ".DS_Store", ".gitkeep", ".gitignore", ".keep"});
  return std::ranges::find(kNames, name) != kNames.end();
}

}  // namespace firn
