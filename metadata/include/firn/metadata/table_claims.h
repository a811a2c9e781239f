#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "firn/metadata/entries.h"

namespace firn::metadata {

/// How the tables of the built-in catalog restrict lifecycle for a key, whether or not their guard is on.
enum class TableClaim : std::uint8_t {
  none,
  located,    ///< In a table's location, but not reachable. It may expire, but lifecycle does not move it to a tier.
  undecided,  ///< In the location of a table that is not fully pinned. Ask again later.
  pinned,     ///< A retained snapshot may reach it. The key becomes due again when its last pin is released.
};

/// Query: the claim on each key. At most 1,000 keys. Works at every feature level.
struct GetTableClaims {
  using Response = std::vector<TableClaim>;
  BucketId bucket;
  std::vector<std::string> keys;
};

}  // namespace firn::metadata
