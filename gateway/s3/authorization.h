#pragma once

#include <string_view>

#include "auth/root_authorizer.h"
#include "firn/base/ids.h"
#include "s3/operation.h"

namespace firn::gateway {

/// Runs an operation. This is the only caller of handlers. In order:
///  1. the Authorizer decides the operation's action on the request's bucket and key;
///  2. the bucket is looked up;
///  3. the operation's `validate` runs;
///  4. x-amz-expected-bucket-owner is checked;
///  5. a replica rejects writes, and a bucket in its first sync rejects everything;
///  6. the handler runs.
/// A failed lookup is left in `request.found_bucket`, because S3 reports most malformed requests before NoSuchBucket.
Task<Reply> run_operation(const Operation& operation, Request& request);

/// Step 1 alone. Errc::access_denied.
Result<> authorize_operation(const Operation& operation, const Request& request);

/// The action that replaces `action` when a request names a version, such as s3:GetObjectVersion.
std::string_view action_on_version(std::string_view action);

/// For a further resource that a handler touches. Errc::access_denied.
Result<> authorize(const Request& request, std::string_view action, const Resource& resource);

/// Errc::access_denied if the header names an owner other than the bucket's.
Result<> check_expected_owner(const Request& request, std::string_view header);

/// The result of step 2.
Result<BucketId> bucket_id(const Request& request);

}  // namespace firn::gateway
