// JSON Web Tokens and key sets, as clients and identity providers send them.
#include <cstddef>
#include <cstdint>
#include <string_view>

#include "jwt.h"

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
  using namespace firn::federation;
  const std::string_view input(reinterpret_cast<const char*>(data), size);
  const std::string_view first = input.substr(0, input.find('\n'));
  const KeySet keys = parse_key_set(input.substr(first.size()));
  if (const auto token = parse_jwt(first)) (void)is_signed_by(*token, keys);
  // Claims behind base64 are hard to reach, so the input also serves as claims.
  const firn::identity::OidcProvider provider{.url = "https://issuer/path", .client_ids = {"firn"}};
  const auto web = read_claims({.claims = parse_object(input)}, provider, 1'000);
  FIRN_ASSERT(!web || (web->audience == "firn" && web->expires_ms > 1'000 && !web->subject.empty()));
  return 0;
}
