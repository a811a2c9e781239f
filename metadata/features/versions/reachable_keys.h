#pragma once

#include <string_view>

#include "rows/scoped.h"

/// Keeps keys that start with a slash out of buckets with MinIO's dialect: firn/metadata/dialect.h.
namespace firn::metadata {

/// Errc::invalid_argument if no request to the bucket could name this new key.
Result<> check_key_is_reachable(const Reader& state, BucketId bucket, std::string_view key);

/// Errc::invalid_bucket_state if the key of a version, a delete marker or an upload starts with a slash.
Result<> check_no_leading_slashes(const Reader& state, BucketId bucket);

}  // namespace firn::metadata
