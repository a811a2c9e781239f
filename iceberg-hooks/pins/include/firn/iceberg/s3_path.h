#pragma once

#include <optional>
#include <string_view>

namespace firn::iceberg {

/// Views into the path that was parsed.
struct S3Path {
  std::string_view bucket;
  std::string_view key;  ///< Literal: Iceberg does not percent-encode paths. May be empty.
};

/// Splits a path with the scheme s3, s3a or s3n, in either case. Nothing for any other path.
std::optional<S3Path> parse_s3_path(std::string_view path);

/// The key of `path` if it lies in `bucket`.
std::optional<std::string_view> key_in(std::string_view bucket, std::string_view path);

}  // namespace firn::iceberg
