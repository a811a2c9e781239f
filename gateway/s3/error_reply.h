#pragma once

#include <span>
#include <string>
#include <string_view>

#include "s3/error_elements.h"
#include "s3/request.h"

namespace firn::gateway {

struct S3ErrorRow;

/// S3's XML answer for a failure: status, code and message from kS3Errors, with Resource, RequestId and the extra
/// elements AWS adds for that code (BucketName, Key, Condition, …). A HEAD response has no body and names the code in
/// X-Minio-Error-Code. Well-formed whatever bytes the request has.
Reply error_reply(const Error& failure, const Request& request);

/// The same, with `elements` instead of the elements derived from the request.
Reply error_reply(const Error& failure, const Request& request, std::span<const ErrorElement> elements);
/// The same for an S3 error that has no Errc.
Reply error_reply(const S3ErrorRow& row, const Request& request, std::span<const ErrorElement> elements);

/// The code in a reply that `error_reply` has made. Empty for any other.
std::string_view error_code_of(const Reply& reply);

}  // namespace firn::gateway
