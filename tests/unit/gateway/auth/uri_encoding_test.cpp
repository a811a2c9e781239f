#include "auth/uri_encoding.h"

#include <gtest/gtest.h>

#include <optional>

#include "firn/base/percent_decoding.h"

namespace firn::gateway {
namespace {

std::optional<std::string> decoded(std::string_view text, PlusSign plus = PlusSign::plus) {
  std::string out;
  return append_percent_decoded(out, text, plus) ? std::optional(out) : std::nullopt;
}

TEST(PercentDecoding, TakesBothCasesAndLeavesAllElse) {
  EXPECT_EQ(decoded("a%20b%2Fc%2fd"), "a b/c/d");
  EXPECT_EQ(decoded("%C3%bc"), "\xC3\xBC");
  EXPECT_EQ(decoded("%2520"), "%20");
  EXPECT_EQ(decoded("a+b"), "a+b");
  EXPECT_EQ(decoded("a+b", PlusSign::space), "a b");
  EXPECT_EQ(decoded("%2B", PlusSign::space), "+");
  EXPECT_EQ(decoded("%00"), std::string(1, '\0'));
}

TEST(PercentDecoding, RefusesBrokenEscapes) {
  for (const char* wrong : {"%", "a%", "%2", "%2g", "%g2", "%%20", "% 20"})
    EXPECT_EQ(decoded(wrong), std::nullopt) << wrong;
}

}  // namespace
}  // namespace firn::gateway
