#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "rows/rows.h"

namespace firn::metadata {

/// The state that a group adopts to be consistent with the others after each has lost different changes
/// (groups/agree.h).
struct Agreement {
  std::optional<MapRecord> map;   ///< The cluster's map, which replaces the group's.
  std::uint64_t next_bucket = 0;  ///< No bucket is made with a lower number.
  std::vector<Bucket> buckets;    ///< With their new names. For other groups' buckets, only the name is stored.
};

Result<> settle(KeyValues& state, Progress& progress, const Agreement& agreement);

std::string encode(const Agreement& agreement);
bool decode(std::string_view payload, Agreement& agreement);

}  // namespace firn::metadata
