#include "s3/chunked_body.h"

#include <fmt/format.h>

#include <algorithm>
#include <utility>

#include "firn/base/digest.h"

namespace firn::outbound {
namespace {

/// AWS requires at least 8 KiB, and MinIO holds a whole chunk in memory.
constexpr std::uint64_t kChunkBytes = 1 << 20;
constexpr std::string_view kLineEnd = "\r\n";

std::string chunk_header(std::uint64_t bytes) { return fmt::format("{:x}\r\n", bytes); }

std::uint64_t chunk_bytes(std::uint64_t bytes) {
  return bytes == 0 ? 0 : chunk_header(bytes).size() + bytes + kLineEnd.size();
}

std::string trailer(std::uint32_t crc) {
  std::string raw;
  for (int shift = 24; shift >= 0; shift -= 8) raw += static_cast<char>(crc >> shift);
  return fmt::format("0\r\nx-amz-checksum-crc32c:{}\r\n\r\n", to_base64(raw));
}

}  // namespace

std::uint64_t ChunkedBody::encoded_bytes() const {
  const std::uint64_t length = put_.length_bytes;
  return length / kChunkBytes * chunk_bytes(kChunkBytes) + chunk_bytes(length % kChunkBytes) + trailer(0).size();
}

void ChunkedBody::add_text(std::string text) { pieces_.push_back(as_bytes(texts_.emplace_back(std::move(text)))); }

Task<std::span<const ByteView>> ChunkedBody::next() {
  pieces_.clear();
  texts_.clear();
  if (offset_ == put_.length_bytes) {
    if (!std::exchange(finished_, true)) add_text(trailer(put_.trailing_crc32c()));
    co_return std::span<const ByteView>(pieces_);
  }
  CO_TRY_LET(const std::span<const ByteView> plain, co_await plain_.next());
  for (ByteView rest : plain) {
    if (rest.size() > put_.length_bytes - offset_) co_return error(Errc::internal, "a streamed body is too long");
    while (!rest.empty()) {
      const std::uint64_t within = offset_ % kChunkBytes;
      const std::uint64_t room = std::min(kChunkBytes - within, put_.length_bytes - offset_);
      if (within == 0) add_text(chunk_header(room));
      const std::size_t count = std::min<std::uint64_t>(room, rest.size());
      pieces_.push_back(rest.first(count));
      rest = rest.subspan(count);
      offset_ += count;
      if (count == room) pieces_.push_back(as_bytes(kLineEnd));
    }
  }
  co_return std::span<const ByteView>(pieces_);
}

}  // namespace firn::outbound
