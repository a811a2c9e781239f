#pragma once

#include <string>
#include <string_view>

#include "firn/metadata/model.h"

namespace firn::gateway {

/// S3's first region: the one that has no LocationConstraint, and whose CreateBucket is idempotent for the owner.
inline constexpr std::string_view kUsEast1 = "us-east-1";

/// A bucket's reported region: its location constraint, or else this gateway's region.
inline std::string_view bucket_region(const metadata::Bucket& bucket, std::string_view own_region) {
  return bucket.location.empty() ? own_region : std::string_view(bucket.location);
}

inline std::string bucket_arn(std::string_view name) { return std::string("arn:aws:s3:::").append(name); }

}  // namespace firn::gateway
