// Any bytes as a URL or as a response of a remote catalog. Whatever is accepted must be safe to send and to log.
#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>

#include "firn/base/assert.h"
#include "responses.h"

namespace {

bool is_printable(std::string_view text) {
  return std::ranges::all_of(text, [](char letter) { return letter >= ' ' && letter <= '~'; });
}

bool is_plain_path(std::string_view path) {
  return path.starts_with('/') && is_printable(path) && path.find_first_of(" ?#") == std::string_view::npos;
}

}  // namespace

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
  using namespace firn::iceberg::remote;
  const std::string_view bytes(reinterpret_cast<const char*>(data), size);
  if (const auto url = firn::outbound::parse_url(bytes)) FIRN_ASSERT(is_plain_path(url->path));
  const firn::outbound::Url url{{false, "catalog", 80}, "/"};
  if (const auto routes = parse_config(bytes, url)) FIRN_ASSERT(is_plain_path(routes->table({{"a", "b"}, "t"})));
  if (const auto token = parse_token(bytes)) FIRN_ASSERT(is_printable(token->value));
  for (const auto parser : {parse_namespaces, parse_tables}) {
    for (const auto& name : parser(bytes).value_or({}).names) {
      FIRN_ASSERT(!name.empty() && is_plain_path(Routes{"/v1", "%1F"}.tables(name)));
    }
  }
  (void)parse_metadata_location(bytes);
  (void)parse_table(bytes);
  (void)reports_missing_table(404, bytes);
  const std::string shown = sanitize(parse_error_message(bytes) + std::string(bytes), {"key"});
  FIRN_ASSERT(is_printable(shown) && shown.find("key") == std::string::npos);
  return 0;
}
