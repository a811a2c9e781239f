#pragma once

#include "query/check.h"

namespace firn::metadata {

/// The metadata check of each key's versions: their order, the one newest, and the rows that point to them.
Result<> check_version_rows(const Reader& state, query::CheckReport& report);

}  // namespace firn::metadata
