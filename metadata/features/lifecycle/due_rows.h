#pragma once

#include <cstdint>
#include <string_view>

#include "apply/context.h"
#include "query/check.h"

namespace firn::metadata {

/// Makes lifecycle evaluate the key again now. Does nothing in a bucket without rules.
Result<> make_due(Context& context, BucketId bucket, std::string_view key);

/// Erases at most `limit` items of a bucket, and returns how many. More may remain if that is `limit`.
Result<std::uint32_t> drop_due_rows(Context& context, BucketId bucket, std::uint32_t limit);

Result<> check_due_rows(const Reader& state, query::CheckReport& report);

}  // namespace firn::metadata
