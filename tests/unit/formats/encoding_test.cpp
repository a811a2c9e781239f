// The bytes of each kind of member. With the members that formats_test.cpp compares, they give those of every struct.
#include <gtest/gtest.h>

#include "firn/base/digest.h"
#include "firn/metadata/entry_value.h"
#include "firn/replication/call_codec.h"

namespace firn::formats {
namespace {

struct NestedSample {
  std::uint8_t number = 0;
  friend bool operator==(const NestedSample&, const NestedSample&) = default;
};

struct EveryKindOfMember {
  bool flag = false;
  std::uint64_t large = 0;
  std::int32_t negative = 0;
  Errc code = Errc::internal;
  BucketId id;
  std::string text;
  Uuid uuid;
  std::optional<std::uint32_t> present, absent;
  std::vector<std::uint16_t> numbers;
  std::pair<std::string, bool> pair;
  std::vector<NestedSample> nested;
  std::uint32_t with_default = 9;
  friend bool operator==(const EveryKindOfMember&, const EveryKindOfMember&) = default;
};

EveryKindOfMember every_kind() {
  return {true, 300, -2, Errc::corrupt, BucketId{7}, "ab", Uuid{{1, 2}}, 0, {}, {3, 4}, {"k", false}, {{5}, {0}}, 0};
}

constexpr std::string_view kLeafMembers =
    "0801"
    "10ac02"
    "18feffffffffffffffff01"
    "2004"
    "2807"
    "32026162"
    "3a1001020000000000000000000000000000"
    "4000"
    "50035004";

TEST(Encoding, OfAnEntryValueKeepsItsBytes) {
  const std::string value = metadata::encode_value(every_kind());
  EXPECT_EQ(to_hex(value), "01" + std::string(kLeafMembers) + "5a050a016b1000" + "62020805" + "62020800" + "6800");
  EXPECT_EQ(metadata::decode_value<EveryKindOfMember>(value).value(), every_kind());
}

TEST(Encoding, OfASiteCallKeepsItsBytes) {
  const std::string call = replication::encode_call(every_kind());
  EXPECT_EQ(to_hex(call),
            std::string(kLeafMembers) + "5a858080000a016b1000" + "62828080000805" + "62828080000800" + "6800");
  EveryKindOfMember decoded;
  ASSERT_TRUE(replication::decode_call(call, decoded));
  EXPECT_EQ(decoded, every_kind());
}

TEST(Encoding, SkipsUnknownFieldsAndKeepsTheDefaultsOfAbsentOnes) {
  EveryKindOfMember decoded;
  ASSERT_TRUE(metadata::wire::decode("\x70\x01\x7a\x01z\x08\x01", decoded));
  EXPECT_EQ(decoded, EveryKindOfMember{.flag = true});
}

}  // namespace
}  // namespace firn::formats
