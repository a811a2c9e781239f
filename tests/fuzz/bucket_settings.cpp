// CORS and tagging documents, their stored values, and CORS matching. A stored setting renders to XML that is accepted
// again, and a match allows only the origin that asked.
#include <cstddef>
#include <cstdint>
#include <string_view>

#include "firn/base/assert.h"
#include "s3/bucket_tags.h"
#include "s3/cors_rules.h"

namespace {

std::string_view take_line(std::string_view& rest) {
  const std::string_view line = rest.substr(0, rest.find('\n'));
  rest.remove_prefix(line.size() < rest.size() ? line.size() + 1 : rest.size());
  return line;
}

}  // namespace

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
  using namespace firn::gateway;
  // Lines: origin, method, requested headers, then the document.
  std::string_view document(reinterpret_cast<const char*>(data), size);
  const CorsRequest request{take_line(document), take_line(document), take_line(document)};

  if (const auto stored = parse_cors(document)) {
    const auto again = parse_cors(render_cors(*stored).value());
    FIRN_ASSERT(again ? *again == *stored : again.code() == firn::Errc::max_message_length_exceeded);
    const auto headers = match_cors(*stored, request).value();
    FIRN_ASSERT(headers.empty() || headers.front().second == "*" || headers.front().second == request.origin);
  }
  if (const auto stored = parse_bucket_tags(document); stored && !stored->empty()) {
    FIRN_ASSERT(parse_bucket_tags(render_bucket_tags(*stored).value()));
  }
  // The same bytes as a damaged stored value.
  FIRN_ASSERT(match_cors(document, request).has_value() == render_cors(document).has_value());
  FIRN_ASSERT(decode_bucket_tags(document).has_value() == render_bucket_tags(document).has_value());
  return 0;
}
