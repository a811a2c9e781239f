#pragma once

#include <string_view>

#include "s3/request.h"

// MinIO's additions to S3 operations.
namespace firn::gateway {

inline constexpr std::string_view kBatchHeader = "x-amz-meta-snowball-auto-extract";
inline constexpr std::string_view kForceHeader = "x-minio-force-delete";

/// Errc::not_implemented if the request uses an extension that Firn does not support for this operation.
Result<> reject_missing_extensions(const Request& request);

/// False if the header is absent. Errc::invalid_argument unless Go would read it as a boolean.
Result<bool> read_boolean_header(const Request& request, std::string_view header);

/// Stores each file of the tar archive in the body as a PutObject of its own would.
Task<Reply> put_batch(Request& request);

/// Removes all versions of the request's key and of the keys in the folder of that name, or all of the bucket if there
/// is no key. Each needs the right to delete it. Stops at the first page that has a version which must stay.
Task<> delete_by_force(Request& request);

}  // namespace firn::gateway
