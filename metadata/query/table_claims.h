#pragma once

#include <string_view>

#include "firn/metadata/table_claims.h"
#include "rows/key_values.h"

namespace firn::metadata::query {

Result<TableClaim> table_claim(const Reader& state, BucketId bucket, std::string_view key);

}  // namespace firn::metadata::query
