#pragma once

#include <algorithm>
#include <vector>

#include "firn/base/ids.h"

namespace firn::objects {

/// Looks an extent up in the response of `metadata::Client::needed`, for the invariant before a deletion. `asked` is
/// sorted. An extent that the response does not cover counts as needed.
inline bool is_reported_needed(const ExtentId& extent, const std::vector<ExtentId>& asked,
                               const std::vector<bool>& needed) {
  const auto at = static_cast<std::size_t>(std::ranges::lower_bound(asked, extent) - asked.begin());
  return at == asked.size() || asked[at] != extent || needed.size() != asked.size() || needed[at];
}

}  // namespace firn::objects
