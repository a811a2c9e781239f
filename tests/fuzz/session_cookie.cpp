// No cookie opens without the secret, and a sealed one opens for any access key.
#include "auth/session_cookie.h"

#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>

#include "firn/base/assert.h"

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
  using namespace firn::gateway;
  const std::string_view input(reinterpret_cast<const char*>(data), size);
  const RootCredentialSource root("root", "the secret");
  FIRN_ASSERT(!open_session_cookie(root, input, 0));
  FIRN_ASSERT(!open_session_cookie(root, "1.cm9vdA==.." + std::string(input), 0));
  const std::string_view found = find_cookie(input, "s");
  FIRN_ASSERT(found.find(';') == std::string_view::npos);

  if (input.empty() || size > kSessionCookieBytesMax / 2) return 0;
  const RootCredentialSource named(std::string(input), "the secret");
  const std::string cookie = seal_session_cookie({named.find(input)}, 2);
  FIRN_ASSERT(find_cookie("a=b; s=" + cookie, "s") == cookie);
  FIRN_ASSERT(open_session_cookie(named, cookie, 1) && !open_session_cookie(named, cookie, 2));
  return 0;
}
