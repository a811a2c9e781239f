#pragma once

#include <string>
#include <string_view>

#include "firn/base/ids.h"
#include "firn/base/result.h"

namespace firn::objects {
class Store;
}

/// A bucket's default encryption: the setting "encryption". objects::Store applies it to new objects.
namespace firn::gateway {

/// Validates the XML of PutBucketEncryption and returns the value to store. Errc::malformed_xml, invalid_argument.
Result<std::string> parse_bucket_encryption(std::string_view document);
/// The XML of GetBucketEncryption.
Result<std::string> render_bucket_encryption(std::string_view value);
/// Checks that the key of a parsed setting works. Call it before the setting is stored.
/// Errc::kms_not_configured, kms_unavailable, no_such_kms_key, feature_level_required.
Task<> check_bucket_encryption(objects::Store& store, BucketId bucket, std::string_view value);

}  // namespace firn::gateway
