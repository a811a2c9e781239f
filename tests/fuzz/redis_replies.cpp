// Any bytes as the replies of a Redis server. The first byte is the size of the pieces in which they arrive.
#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <string_view>

#include "redis/resp.h"

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
  if (size == 0) return 0;
  firn::events::RedisReplyParser parser;
  for (std::string_view rest(reinterpret_cast<const char*>(data) + 1, size - 1); !rest.empty();) {
    const std::string_view piece = rest.substr(0, data[0] + 1U);
    rest.remove_prefix(piece.size());
    if (!parser.feed(piece)) return 0;
    auto reply = parser.next();
    for (; reply && *reply; reply = parser.next()) {
      if (!std::ranges::all_of((*reply)->text, [](char byte) { return byte >= ' ' && byte <= '~'; })) __builtin_trap();
    }
    if (!reply) return 0;
  }
  return 0;
}
