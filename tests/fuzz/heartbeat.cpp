// A peer's heartbeat is rejected, or means the same after it is encoded again.
#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>

#include "firn/base/assert.h"
#include "firn/cluster/membership/hello.h"

namespace {

void check_heartbeat(std::string_view text) {
  const auto heartbeat = firn::server::decode_hello(text);
  if (!heartbeat) return;
  const std::string encoded = encode(*heartbeat);
  const auto again = firn::server::decode_hello(encoded);
  FIRN_ASSERT(again && encode(*again) == encoded);
}

}  // namespace

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
  const std::string_view input(reinterpret_cast<const char*>(data), size);
  check_heartbeat(input);
  // After the required fields, which the fuzzer would hardly find.
  std::string text = encode(firn::server::Hello());
  text.back() = ',';
  check_heartbeat(text.append(input) + "}");
  return 0;
}
