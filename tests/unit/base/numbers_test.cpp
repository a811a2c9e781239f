#include "firn/base/numbers.h"

#include <gtest/gtest.h>

namespace firn {
namespace {

TEST(ParseNumber, AcceptsOnlyDigits) {
  EXPECT_EQ(parse_number("0"), 0U);
  EXPECT_EQ(parse_number("000000000000000000000042"), 42U);
  for (const char* text : {"", "+1", "-1", "-0", " 1", "1 ", "1x", "0x1", "1.0", "1e3"}) {
    EXPECT_EQ(parse_number(text), std::nullopt) << text;
  }
  EXPECT_EQ(parse_number(std::string_view()), std::nullopt);
}

TEST(ParseNumber, RejectsValuesOutsideTheType) {
  EXPECT_EQ(parse_number("18446744073709551615"), UINT64_MAX);
  EXPECT_EQ(parse_number("18446744073709551616"), std::nullopt);
  EXPECT_EQ(parse_number<std::uint16_t>("65536"), std::nullopt);
  EXPECT_EQ(parse_number<std::int32_t>("-2147483648"), INT32_MIN);
  EXPECT_EQ(parse_number<std::int32_t>("-2147483649"), std::nullopt);
}

TEST(ParseNumber, ReadsHexadecimalAndFloatingPoint) {
  EXPECT_EQ((parse_number<unsigned, 16>("fF")), 255U);
  EXPECT_EQ((parse_number<unsigned, 16>("0xff")), std::nullopt);
  EXPECT_EQ(parse_number<double>("-1.5e3"), -1500.0);
  EXPECT_EQ(parse_number<double>("1e999"), std::nullopt);
  EXPECT_EQ(parse_number<double>("1.5s"), std::nullopt);
}

TEST(ParseLeadingNumber, IgnoresTheRest) {
  EXPECT_EQ(parse_leading_number("00012-a.json"), 12U);
  EXPECT_EQ((parse_leading_number<int, 16>("1fz")), 31);
  EXPECT_EQ(parse_leading_number("v12"), std::nullopt);
  EXPECT_EQ(parse_leading_number(""), std::nullopt);
  EXPECT_EQ(parse_leading_number<std::uint8_t>("256."), std::nullopt);
}

}  // namespace
}  // namespace firn
