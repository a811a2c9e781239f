// No token opens without the key. Any plaintext, as another site could seal it, is rejected or gives a principal.
#include <cstddef>
#include <cstdint>
#include <string_view>

#include "firn/base/assert.h"
#include "firn/metadata/wire.h"
#include "principals.h"
#include "token.h"

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
  using namespace firn::identity;
  const std::string_view input(reinterpret_cast<const char*>(data), size);
  const TokenKeys keys{.shared = "shared", .local = "local"};
  FIRN_ASSERT(!open_token("ASIAAAAAAAAAAAAAAAAA", input, keys));
  (void)unpack_token(input);

  TokenContents contents;
  if (!firn::metadata::wire::decode(input, contents)) return 0;
  (void)build_principal(Records::initial(), contents.session);
  const auto sealed = seal_token(contents, keys, true);
  if (!sealed) return 0;
  const auto opened = open_token(sealed->access_key, sealed->token, keys);
  FIRN_ASSERT(opened && opened->secret_key == sealed->secret_key);
  FIRN_ASSERT(firn::metadata::wire::encode(opened->contents) == firn::metadata::wire::encode(contents));
  return 0;
}
