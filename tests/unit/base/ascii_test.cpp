#include "firn/base/ascii.h"

#include <gtest/gtest.h>

#include <cctype>

namespace firn {
namespace {

TEST(Ascii, LowerCaseAgreesWithTheCLocaleOnEveryByte) {
  for (int byte = 0; byte < 256; ++byte) {
    EXPECT_EQ(lower_case(static_cast<char>(byte)), static_cast<char>(std::tolower(byte))) << byte;
  }
  EXPECT_EQ(lower_case("X-Amz-\xC3\x84@["), "x-amz-\xC3\x84@[");
}

TEST(Ascii, ComparisonIgnoresOnlyTheCaseOfLetters) {
  EXPECT_TRUE(equal_ignoring_case("s3:GetObject", "S3:getOBJECT"));
  EXPECT_TRUE(equal_ignoring_case("", ""));
  EXPECT_FALSE(equal_ignoring_case("a", "ab"));
  EXPECT_FALSE(equal_ignoring_case("@[", "`{"));
  EXPECT_FALSE(equal_ignoring_case("\xC3\x84", "\xC3\xA4"));
}

TEST(Ascii, FindsAPrefixIgnoringCase) {
  EXPECT_TRUE(starts_with_ignoring_case("X-Amz-Date", "x-amz-"));
  EXPECT_FALSE(starts_with_ignoring_case("x-amz", "x-amz-"));
}

TEST(Ascii, TrimsSpacesAndTabsByDefault) {
  EXPECT_EQ(trimmed(" \ta b\t "), "a b");
  EXPECT_EQ(trimmed(" \na\r "), "\na\r");
  EXPECT_EQ(trimmed(" \t "), "");
  EXPECT_EQ(trimmed(""), "");
}

TEST(Ascii, TrimsTheGivenBlanks) {
  EXPECT_EQ(trimmed("\r\n a\nb\t\n", kWhiteSpace), "a\nb");
  EXPECT_EQ(trimmed(" \ta ", " "), "\ta");
  EXPECT_EQ(trimmed("\r\n", kWhiteSpace), "");
  EXPECT_EQ(trimmed("", kWhiteSpace), "");
}

}  // namespace
}  // namespace firn
