// Any bytes as the frames or the footer of a tier object, and as a payload that must survive the framing.
#include <cstddef>
#include <cstdint>
#include <cstring>
#include <span>
#include <string>
#include <string_view>

#include "firn/base/assert.h"
#include "firn/hash/checksum.h"
#include "format.h"

namespace {

using namespace firn;
using namespace firn::tiers;

/// With a valid checksum, so that the fuzzer reaches the checks behind it.
void try_footer(std::string footer, std::uint64_t object_bytes) {
  const std::uint32_t crc = crc32c(0, as_bytes(footer).first(kFooterBytes - sizeof crc));
  std::memcpy(footer.data() + kFooterBytes - sizeof crc, &crc, sizeof crc);
  if (const auto decoded = decode_footer({}, footer, object_bytes)) {
    FIRN_ASSERT(decoded->payload_bytes + decoded->contents_bytes < object_bytes);
  }
}

}  // namespace

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
  const std::string_view bytes(reinterpret_cast<const char*>(data), size);
  std::string stored(bytes);
  (void)decode_frames({}, 0, std::as_writable_bytes(std::span(stored)));
  (void)decode_footer({}, bytes, size);
  if (size >= kFooterBytes) try_footer(std::string(bytes.substr(size - kFooterBytes)), size);
  if (size == 0) return 0;

  // Repeated, so that short inputs span several frames.
  std::string payload;
  for (unsigned i = 0; i <= data[0] && payload.size() < 4 * kFrameBytes; ++i) payload += bytes;
  FrameEncoder encoder({}, payload.size());
  stored.clear();
  while (encoder.rest_bytes() > 0) {
    for (const ByteView piece : encoder.encode(as_bytes(bytes))) stored += as_text(piece);
  }
  FIRN_ASSERT(as_text(decode_frames({}, 0, std::as_writable_bytes(std::span(stored))).value()) == payload);
  return 0;
}
