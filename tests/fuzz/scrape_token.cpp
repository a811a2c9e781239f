// The bearer token of a scrape. No input authenticates, because no corpus has the secret.
#include "auth/scrape_token.h"

#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>

#include "firn/base/assert.h"
#include "firn/base/digest.h"

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
  using namespace firn::gateway;
  constexpr firn::UnixMs kNow = 1'369'353'600'000;
  static const RootCredentialSource credentials("key", "a secret that no corpus holds");
  const std::string input(reinterpret_cast<const char*>(data), size);
  FIRN_ASSERT(!verify_scrape_token(credentials, input, kNow));
  FIRN_ASSERT(!verify_scrape_token(credentials, "Bearer " + input, kNow));

  // The input as the claims, so that the fuzzer need not find valid base64.
  const auto encoded = [](std::string_view text) {
    std::string part = firn::to_base64(text);
    std::erase(part, '=');
    return part;
  };
  const std::string token = encoded(R"({"alg":"HS512"})") + '.' + encoded(input) + ".c2ln";
  FIRN_ASSERT(!verify_scrape_token(credentials, "Bearer " + token, kNow));
  return 0;
}
