// Any contents list of a tier object is rejected, or lies within the payload and survives a round trip.
#include <cstddef>
#include <cstdint>
#include <string_view>

#include "contents.h"
#include "firn/base/assert.h"

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
  using namespace firn::tiers;
  constexpr std::uint64_t kPayloadBytes = 1 << 20;
  const auto items = decode_contents({reinterpret_cast<const char*>(data), size}, kPayloadBytes);
  if (!items) return 0;
  FIRN_ASSERT(items->size() <= kContentsItemsMax);
  for (const ContentsItem& item : *items) {
    FIRN_ASSERT(item.length <= kPayloadBytes && item.object_offset <= kPayloadBytes - item.length);
  }
  const auto again = decode_contents(encode_contents(*items), kPayloadBytes);
  FIRN_ASSERT(again && again->size() == items->size());
  return 0;
}
