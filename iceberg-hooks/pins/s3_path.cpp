#include "firn/iceberg/s3_path.h"

#include <algorithm>
#include <string>

#include "firn/base/ascii.h"

namespace firn::iceberg {

std::optional<S3Path> parse_s3_path(std::string_view path) {
  const std::size_t scheme_bytes = path.substr(0, std::string_view("s3a://").size()).find("://");
  if (scheme_bytes == std::string_view::npos) return std::nullopt;
  const std::string scheme = lower_case(path.substr(0, scheme_bytes));
  if (scheme != "s3" && scheme != "s3a" && scheme != "s3n") return std::nullopt;
  path.remove_prefix(scheme_bytes + 3);
  const std::string_view bucket = path.substr(0, path.find('/'));
  if (bucket.empty()) return std::nullopt;
  return S3Path{bucket, path.substr(std::min(path.size(), bucket.size() + 1))};
}

std::optional<std::string_view> key_in(std::string_view bucket, std::string_view path) {
  const auto parsed = parse_s3_path(path);
  if (!parsed || parsed->bucket != bucket) return std::nullopt;
  return parsed->key;
}

}  // namespace firn::iceberg
