#pragma once

#include <cstddef>
#include <string_view>

#include "firn/metadata/table_claims.h"

namespace firn::metadata {

/// KEY of ".firn-trash/UUID/TIME/KEY". Empty for the trash's other keys, which may stand for any key.
inline std::string_view key_before_trash(std::string_view key) {
  constexpr std::string_view kTime = "20260131T235959.999Z";
  while (key.starts_with(kTrashRoot)) {
    const std::size_t time = key.find('/', kTrashRoot.size());
    if (time == std::string_view::npos || key.find('/', time + 1) != time + 1 + kTime.size()) return {};
    key.remove_prefix(time + kTime.size() + 2);
  }
  return key;
}

}  // namespace firn::metadata
