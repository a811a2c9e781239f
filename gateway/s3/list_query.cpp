#include "s3/list_query.h"

#include <algorithm>

#include "auth/uri_encoding.h"
#include "s3/error_elements.h"
#include "s3/ranges.h"

namespace firn::gateway {

namespace {

constexpr std::uint32_t kPageMax = 1000;  // S3's largest page of every listing in a bucket.

}  // namespace

std::string url_encode_listing(std::string_view text) {
  std::string encoded;
  encoded.reserve(text.size());
  append_percent_encoded(encoded, text, "*/");
  return encoded;
}

Result<std::uint32_t> page_size(const Request& request, std::string_view name, std::uint32_t most) {
  const std::string* text = request.query.find(name);
  if (!text || text->empty()) return most;
  const auto count = parse_decimal(*text);
  if (!count || *count > std::numeric_limits<std::int32_t>::max()) {
    return invalid_argument("Argument " + std::string(name) + " must be an integer between 0 and 2147483647", name,
                            *text);
  }
  return static_cast<std::uint32_t>(std::min<std::uint64_t>(*count, most));
}

Result<ListParameters> list_parameters(const Request& request, std::string_view max_name) {
  ListParameters parameters;
  if (const auto* prefix = request.query.find("prefix")) parameters.prefix = *prefix;
  if (const auto* delimiter = request.query.find("delimiter")) parameters.delimiter = *delimiter;
  if (const auto* encoding = request.query.find("encoding-type"); encoding && !encoding->empty()) {
    if (!boost::beast::iequals(*encoding, "url")) {
      return invalid_argument("Invalid Encoding Method specified in Request", "encoding-type", *encoding);
    }
    parameters.url_encoded = true;
  }
  parameters.with_restore_status = request.header("x-amz-optional-object-attributes") == "RestoreStatus";
  auto count = page_size(request, max_name, kPageMax);
  if (!count) return std::move(count).error();
  parameters.max_keys = *count;
  return parameters;
}

}  // namespace firn::gateway
