// Any bytes as a response of the store that an import reads.
#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>

#include "firn/base/assert.h"
#include "firn/import/responses.h"

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
  using namespace firn::importing;
  const std::string_view bytes(reinterpret_cast<const char*>(data), size);
  if (const auto listing = parse_listing(bytes)) {
    FIRN_ASSERT(!listing->next || !listing->next->token.empty());
    for (const ListedKey& listed : listing->keys) FIRN_ASSERT(!listed.key.empty() && !listed.versions.empty());
  }
  const std::string location = parse_location(bytes);
  FIRN_ASSERT(location.empty() || is_region_name(location));
  FIRN_ASSERT(parts_of_etag(bytes).value_or(0) <= 10'000);
  (void)parse_bucket_list(bytes);
  (void)parse_versioning(bytes);
  (void)split_lifecycle(bytes);
  (void)configures_something(in_aws_form(std::string(bytes)));
  (void)shares_access(bytes);

  firn::outbound::Response response;
  for (const char* name : {"content-type", "x-amz-meta-name", "x-amz-checksum-crc32", "x-amz-tagging-count"}) {
    response.headers.emplace_back(name, bytes);
  }
  if (const auto headers = parse_object_headers(response)) {
    FIRN_ASSERT(headers->attributes.content_type.find_first_of("\r\n") == std::string::npos);
  }
  return 0;
}
