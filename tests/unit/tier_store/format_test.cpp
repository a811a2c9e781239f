#include "format.h"

#include <gtest/gtest.h>

#include <span>
#include <string>
#include <string_view>

#include "firn/base/digest.h"
#include "firn/hash/checksum.h"

namespace firn::tiers {
namespace {

constexpr Uuid kObject{{1, 2, 3}}, kOther{{1, 2, 4}};

std::string pattern(std::size_t bytes) {
  std::string text;
  for (std::size_t i = 0; i < bytes; ++i) text += static_cast<char>(i % 251);
  return text;
}

std::string encode(std::string_view payload, std::size_t piece_bytes) {
  FrameEncoder encoder(kObject, payload.size());
  std::string stored;
  for (std::size_t at = 0; at < payload.size(); at += piece_bytes) {
    for (const ByteView piece : encoder.encode(as_bytes(payload.substr(at, piece_bytes)))) stored += as_text(piece);
  }
  EXPECT_EQ(encoder.stored_crc(), crc32c(0, as_bytes(stored)));
  return stored;
}

Result<std::string> decode(const Uuid& object, std::uint64_t first_frame, std::string stored) {
  const auto payload = decode_frames(object, first_frame, std::as_writable_bytes(std::span(stored)));
  if (!payload) return payload.error();
  return std::string(as_text(*payload));
}

TEST(TierObject, FramesDoNotDependOnHowThePayloadArrives) {
  for (const std::size_t bytes : {std::size_t{1}, kFrameBytes - 1, kFrameBytes, kFrameBytes + 1, 3 * kFrameBytes}) {
    const std::string payload = pattern(bytes), stored = encode(payload, bytes);
    EXPECT_EQ(stored.size(), framed_bytes(bytes));
    EXPECT_TRUE(stored == encode(payload, 1000));
    EXPECT_TRUE(decode(kObject, 0, stored).value() == payload);
  }
}

TEST(TierObject, AFrameIsValidOnlyInItsObjectAndAtItsPosition) {
  const std::string second = encode(pattern(2 * kFrameBytes), 4096).substr(kStoredFrameBytes);
  EXPECT_TRUE(decode(kObject, 1, second));
  EXPECT_EQ(decode(kObject, 0, second).code(), Errc::corrupt);
  EXPECT_EQ(decode(kOther, 1, second).code(), Errc::corrupt);
  EXPECT_EQ(decode(kObject, 1, second.substr(0, second.size() - 1)).code(), Errc::corrupt);
}

TEST(TierObject, NoRangeFetchesMoreThanItsLengthAnd128KiB) {
  constexpr std::uint64_t kPayload = 512 << 20;
  for (const std::uint64_t length :
       {std::uint64_t{1}, std::uint64_t{2}, kFrameBytes + 2, kPayload - 2 * kFrameBytes + 2}) {
    EXPECT_LE(frames_of({kFrameBytes - 1, length}, kPayload).length, length + (128 << 10));
  }
  EXPECT_EQ(frames_of({kFrameBytes, 5}, kFrameBytes + 10), (ByteRange{kStoredFrameBytes, 14}));
}

TEST(TierObject, EveryByteOfTheFooterAndTheContentsIsChecked) {
  const std::string footer = encode_footer(kObject, 10, "list");
  const std::uint64_t size = framed_bytes(10) + 4 + kFooterBytes;
  const Footer decoded = decode_footer(kObject, footer, size).value();
  EXPECT_EQ(decoded.payload_bytes, 10U);
  EXPECT_TRUE(verify_contents(decoded, "list"));
  EXPECT_FALSE(verify_contents(decoded, "lost"));
  EXPECT_FALSE(decode_footer(kOther, footer, size));
  EXPECT_FALSE(decode_footer(kObject, footer, size + 1));
  for (std::size_t i = 0; i < footer.size(); ++i) {
    std::string damaged = footer;
    damaged[i] ^= 1;
    EXPECT_EQ(decode_footer(kObject, damaged, size).code(), Errc::corrupt) << i;
  }
}

TEST(TierObject, Version1KeepsItsBytes) {
  EXPECT_EQ(to_hex(encode("abc", 3) + "list" + encode_footer(kObject, 3, "list")),
            "616263124665476c69737401020300000000000000000000000000"
            "030000000000000004000000c43a0f3f4649524e544945520100000009ef2138");
}

}  // namespace
}  // namespace firn::tiers
