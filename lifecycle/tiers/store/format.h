#pragma once

#include <cstddef>
#include <cstdint>
#include <deque>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "firn/base/buffer.h"
#include "firn/base/ids.h"
#include "firn/base/result.h"

// The bytes of a tier object: docs/internals/formats/tier-object.md. No I/O.

namespace firn::tiers {

/// Two partial frames and the checksums of a whole tier object add up to less than 128 KiB. No range costs more.
inline constexpr std::size_t kFrameBytes = 32 << 10;
inline constexpr std::size_t kStoredFrameBytes = kFrameBytes + sizeof(std::uint32_t);
inline constexpr std::size_t kFooterBytes = 48;

/// The size of all frames of a payload, with their checksums.
constexpr std::uint64_t framed_bytes(std::uint64_t payload_bytes) {
  return payload_bytes + (payload_bytes + kFrameBytes - 1) / kFrameBytes * sizeof(std::uint32_t);
}

/// Where the frames that hold a range of the payload are stored. The range is not empty.
ByteRange frames_of(ByteRange range, std::uint64_t payload_bytes);

/// Verifies consecutive stored frames, and moves their payload to the front of `stored`. Errc::corrupt.
Result<ByteView> decode_frames(const Uuid& object, std::uint64_t first_frame, MutableBytes stored);

/// Adds the checksums to a payload that arrives in pieces of any size. It copies no byte of the payload.
class FrameEncoder {
 public:
  FrameEncoder(const Uuid& object, std::uint64_t payload_bytes) : object_(object), payload_bytes_(payload_bytes) {}

  std::uint64_t rest_bytes() const { return payload_bytes_ - offset_; }
  /// `payload` has at most `rest_bytes`. The result is valid until the next call.
  std::span<const ByteView> encode(ByteView payload);
  /// The CRC32C of all complete frames as they are stored.
  std::uint32_t stored_crc() const { return stored_crc_; }

 private:
  const Uuid object_;
  const std::uint64_t payload_bytes_;
  std::uint64_t offset_ = 0;
  std::uint32_t seed_ = 0, crc_ = 0, stored_crc_ = 0;
  std::deque<std::uint32_t> checksums_;
  std::vector<ByteView> pieces_;
};

struct Footer {
  std::uint64_t payload_bytes = 0;
  std::uint32_t contents_bytes = 0;
  std::uint32_t contents_crc = 0;
};

std::string encode_footer(const Uuid& object, std::uint64_t payload_bytes, std::string_view contents);
/// `object_bytes` is the size of the stored object. Errc::corrupt or unsupported_version.
Result<Footer> decode_footer(const Uuid& object, std::string_view bytes, std::uint64_t object_bytes);
Result<> verify_contents(const Footer& footer, std::string_view contents);

}  // namespace firn::tiers
