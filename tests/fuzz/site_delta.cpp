// Any body survives a delta against any base. A damaged delta is rejected, or still yields the body.
#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>

#include "feed/delta.h"
#include "firn/base/assert.h"

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
  using namespace firn::replication;
  if (size < 3) return 0;
  const std::string_view text(reinterpret_cast<const char*>(data) + 3, size - 3);
  const std::string_view base = text.substr(0, text.size() * data[0] / 256), body = text.substr(base.size());
  const auto delta = encode_delta(body, base);
  FIRN_ASSERT(delta.has_value());
  const auto decoded = decode_delta(*delta, base, body.size());
  FIRN_ASSERT(decoded && *decoded == body);

  BodyDelta flipped = *delta, replaced = *delta;
  flipped.frame[flipped.frame.size() * data[1] / 256] ^= static_cast<char>(data[2]);
  replaced.frame.replace(4, std::string::npos, text);  // After the magic number.
  for (const BodyDelta* damaged : {&flipped, &replaced}) {
    const auto result = decode_delta(*damaged, base, body.size());
    FIRN_ASSERT(!result || *result == body);
  }
  return 0;
}
