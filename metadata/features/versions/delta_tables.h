#pragma once

#include <string_view>

#include "apply/context.h"

/// The rules of firn/metadata/delta_protection.h.
namespace firn::metadata {

/// Errc::delta_log_entry_exists if `next` would replace a protected log entry with other bytes.
Result<> check_log_entry_is_kept(const Context& context, BucketId bucket, std::string_view key, const Object& current,
                                 const Object& next);

}  // namespace firn::metadata
