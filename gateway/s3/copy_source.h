#pragma once

#include <string>

#include "firn/base/result.h"
#include "s3/request.h"

namespace firn::gateway {

/// Another object, as a header names it.
struct SourceName {
  std::string bucket, key;
};

/// x-amz-copy-source: "[/]bucket/key[?versionId=null]", percent-encoded; S3 reads '+' as a space there.
/// Errc::invalid_argument, and what check_version_id answers.
Result<SourceName> parse_copy_source(std::string_view header);

/// The request's copy source, after checking its expected owner and the right to read it. Errc::access_denied.
Result<SourceName> authorized_copy_source(const Request& request);

/// What a copy or rename that failed is answered: where it is the source that is missing, NoSuchBucket and NoSuchKey
/// name that, and not the request's own object.
Task<Reply> copy_failure(const Request& request, Error failure, SourceName source);

/// x-amz-rename-source: "key" of the same bucket, or "/key" or "/bucket/key" as clients that know paths only write it.
/// Errc::invalid_argument.
Result<std::string> parse_rename_source(std::string_view header, std::string_view bucket);

}  // namespace firn::gateway
