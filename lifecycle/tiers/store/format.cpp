#include "format.h"

#include <fmt/format.h>

#include <algorithm>
#include <array>
#include <bit>
#include <cstring>
#include <type_traits>

#include "firn/hash/checksum.h"
#include "firn/tiers/remote_tiers.h"

namespace firn::tiers {
namespace {

static_assert(std::endian::native == std::endian::little, "add byte swaps before porting");
static_assert(framed_bytes(kTierObjectBytesMax) - kTierObjectBytesMax + 2 * kFrameBytes <= 128 << 10);

constexpr std::uint32_t kVersion = 1;
constexpr std::array<char, 8> kMagic{'F', 'I', 'R', 'N', 'T', 'I', 'E', 'R'};

struct StoredFooter {
  Uuid object;
  std::uint64_t payload_bytes;
  std::uint32_t contents_bytes;
  std::uint32_t contents_crc;
  std::array<char, 8> magic;
  std::uint32_t version;
  std::uint32_t crc;  ///< Covers the bytes before it.
};
static_assert(sizeof(StoredFooter) == kFooterBytes && std::has_unique_object_representations_v<StoredFooter>);

template <class T>
ByteView bytes_of(const T& value) {
  return std::as_bytes(std::span(&value, 1));
}

std::uint32_t footer_crc(const StoredFooter& footer) {
  return crc32c(0, bytes_of(footer).first(offsetof(StoredFooter, crc)));
}

/// Binds a frame to the format version, its object and its position.
std::uint32_t frame_seed(const Uuid& object, std::uint64_t frame) {
  return crc32c(crc32c(crc32c(0, bytes_of(kVersion)), bytes_of(object)), bytes_of(frame));
}

}  // namespace

ByteRange frames_of(ByteRange range, std::uint64_t payload_bytes) {
  const std::uint64_t begin = range.offset / kFrameBytes * kStoredFrameBytes;
  const std::uint64_t end = (range.end() + kFrameBytes - 1) / kFrameBytes * kStoredFrameBytes;
  return {begin, std::min(end, framed_bytes(payload_bytes)) - begin};
}

Result<ByteView> decode_frames(const Uuid& object, std::uint64_t first_frame, MutableBytes stored) {
  std::size_t decoded = 0;
  std::uint64_t frame = first_frame;
  for (ByteView rest = stored; !rest.empty(); ++frame) {
    std::uint32_t crc = 0;
    if (rest.size() <= sizeof crc) return error(Errc::corrupt, fmt::format("frame {} is truncated", frame));
    const ByteView payload = rest.first(std::min(rest.size(), kStoredFrameBytes) - sizeof crc);
    std::memcpy(&crc, payload.data() + payload.size(), sizeof crc);
    if (crc != crc32c(frame_seed(object, frame), payload)) {
      return error(Errc::corrupt, fmt::format("frame {} has a wrong checksum", frame));
    }
    std::memmove(stored.data() + decoded, payload.data(), payload.size());
    decoded += payload.size();
    rest = rest.subspan(payload.size() + sizeof crc);
  }
  return ByteView(stored.first(decoded));
}

std::span<const ByteView> FrameEncoder::encode(ByteView payload) {
  FIRN_ASSERT(payload.size() <= rest_bytes());
  pieces_.clear();
  checksums_.clear();
  while (!payload.empty()) {
    const std::size_t within = offset_ % kFrameBytes;
    if (within == 0) crc_ = seed_ = frame_seed(object_, offset_ / kFrameBytes);
    const ByteView piece = payload.first(std::min(payload.size(), kFrameBytes - within));
    payload = payload.subspan(piece.size());
    offset_ += piece.size();
    crc_ = crc32c(crc_, piece);
    pieces_.push_back(piece);
    if (offset_ % kFrameBytes != 0 && rest_bytes() != 0) continue;
    pieces_.push_back(bytes_of(checksums_.emplace_back(crc_)));
    // A CRC is linear in its start value, so exchanging the seed for the running CRC saves a second pass.
    stored_crc_ = crc32c(crc32c_combine(stored_crc_ ^ seed_, crc_, within + piece.size()), pieces_.back());
  }
  return pieces_;
}

std::string encode_footer(const Uuid& object, std::uint64_t payload_bytes, std::string_view contents) {
  StoredFooter footer{.object = object,
                      .payload_bytes = payload_bytes,
                      .contents_bytes = static_cast<std::uint32_t>(contents.size()),
                      .contents_crc = crc32c(0, as_bytes(contents)),
                      .magic = kMagic,
                      .version = kVersion,
                      .crc = 0};
  footer.crc = footer_crc(footer);
  return std::string(as_text(bytes_of(footer)));
}

Result<Footer> decode_footer(const Uuid& object, std::string_view bytes, std::uint64_t object_bytes) {
  if (bytes.size() != kFooterBytes) return error(Errc::corrupt, "the footer is truncated");
  std::array<char, kFooterBytes> copy{};
  bytes.copy(copy.data(), copy.size());
  const auto footer = std::bit_cast<StoredFooter>(copy);
  if (footer.crc != footer_crc(footer) || footer.magic != kMagic) return error(Errc::corrupt, "the footer is damaged");
  if (footer.version != kVersion) {
    return error(Errc::unsupported_version, fmt::format("the format has version {}", footer.version));
  }
  if (footer.object != object) return error(Errc::corrupt, "the footer belongs to another object");
  if (footer.payload_bytes == 0 || footer.payload_bytes > kTierObjectBytesMax ||
      footer.contents_bytes > kContentsBytesMax ||
      framed_bytes(footer.payload_bytes) + footer.contents_bytes + kFooterBytes != object_bytes) {
    return error(Errc::corrupt, "the size does not match the footer");
  }
  return Footer{footer.payload_bytes, footer.contents_bytes, footer.contents_crc};
}

Result<> verify_contents(const Footer& footer, std::string_view contents) {
  if (contents.size() == footer.contents_bytes && crc32c(0, as_bytes(contents)) == footer.contents_crc) return {};
  return error(Errc::corrupt, "the contents list has a wrong checksum");
}

}  // namespace firn::tiers
