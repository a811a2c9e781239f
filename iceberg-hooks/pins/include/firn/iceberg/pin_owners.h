#pragma once

#include <optional>
#include <vector>

#include "firn/base/result.h"
#include "firn/metadata/catalog.h"

namespace firn::iceberg {

/// For each key of `query`, whether a table other than `except` pins it. Tables without a guard count, and dropped
/// tables do not.
Task<std::vector<bool>> find_pinned(metadata::Client& client, const metadata::GetPins& query,
                                    std::optional<metadata::TableId> except);

}  // namespace firn::iceberg
