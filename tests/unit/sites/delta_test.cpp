#include "feed/delta.h"

#include <gtest/gtest.h>

#include <cstddef>
#include <random>
#include <string>

namespace firn::replication {
namespace {

std::string noise(std::size_t bytes, unsigned seed) {
  std::mt19937 random(seed);
  std::string text(bytes, '\0');
  for (char& each : text) each = static_cast<char>(random());
  return text;
}

TEST(BodyDelta, HasOnlyTheNewBytesEvenIfTheBaseIsLargeAndRandom) {
  for (const std::size_t bytes : {std::size_t{100'000}, std::size_t{1'200'000}, kDeltaBodyBytesMax - 1'000}) {
    const std::string base = noise(bytes, 1);
    const std::string body = std::string(base).insert(bytes / 3, noise(1'000, 2));
    const BodyDelta delta = *encode_delta(body, base);
    EXPECT_LT(delta.frame.size(), 4'000U) << bytes;
    EXPECT_TRUE(*decode_delta(delta, base, body.size()) == body);
  }
}

TEST(BodyDelta, IsCompressedWithoutABaseAndDecodesWithAny) {
  const std::string body(100'000, 'a');
  const BodyDelta delta = *encode_delta(body, "");
  EXPECT_LT(delta.frame.size(), 100U);
  EXPECT_TRUE(*decode_delta(delta, noise(1'000, 1), body.size()) == body);
}

TEST(BodyDelta, IsRejectedWithAnotherBase) {
  std::string base = noise(100'000, 1);
  const BodyDelta delta = *encode_delta(noise(100'000, 1), base);
  base[50'000] ^= 1;
  EXPECT_EQ(decode_delta(delta, base, base.size()).code(), Errc::bad_digest);
  EXPECT_EQ(decode_delta(delta, "", base.size()).code(), Errc::bad_digest);
}

TEST(BodyDelta, IsRejectedUnlessItIsOneFrameOfTheExpectedSize) {
  const std::string body(100'000, 'a');
  const BodyDelta delta = *encode_delta(body, "");
  for (const std::uint64_t bytes : {body.size() - 1, body.size() + 1, UINT64_MAX}) {
    EXPECT_EQ(decode_delta(delta, "", bytes).code(), Errc::bad_digest);
  }
  const std::string empty_frame = encode_delta("", "")->frame;
  for (const std::string& frame : {std::string(), delta.frame.substr(0, 10), delta.frame + empty_frame}) {
    EXPECT_EQ(decode_delta({frame, delta.hash}, "", body.size()).code(), Errc::bad_digest);
  }
}

}  // namespace
}  // namespace firn::replication
