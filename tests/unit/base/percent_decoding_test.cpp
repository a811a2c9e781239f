#include "firn/base/percent_decoding.h"

#include <gtest/gtest.h>

#include "firn/base/percent_encoding.h"

namespace firn {
namespace {

TEST(PercentDecoding, ReversesEncodingForEveryByte) {
  std::string bytes;
  for (int byte = 0; byte < 256; ++byte) bytes.push_back(static_cast<char>(byte));
  EXPECT_EQ(percent_decoded(percent_encoded(bytes, ""), PlusSign::space), bytes);
  EXPECT_EQ(percent_decoded("%2f%2F%2541", PlusSign::plus), "//%41");
  EXPECT_EQ(percent_decoded("", PlusSign::plus), "");
}

TEST(PercentDecoding, TreatsPlusAsTheCallerChooses) {
  EXPECT_EQ(percent_decoded("a+%2B", PlusSign::plus), "a++");
  EXPECT_EQ(percent_decoded("a+%2B", PlusSign::space), "a +");
  EXPECT_EQ(percent_decoded_leniently("a+%2B", PlusSign::plus), "a++");
  EXPECT_EQ(percent_decoded_leniently("a+%2B", PlusSign::space), "a +");
}

TEST(PercentDecoding, RejectsOrKeepsABadEscape) {
  for (const char* text : {"%", "a%4", "%4g", "%g4", "%-1", "%%", "%\xFF\xFF"}) {
    EXPECT_EQ(percent_decoded(text, PlusSign::plus), std::nullopt) << text;
    EXPECT_EQ(percent_decoded_leniently(text, PlusSign::plus), text);
  }
  EXPECT_EQ(percent_decoded_leniently("%%41%+", PlusSign::space), "%A% ");
}

TEST(PercentDecoding, AppendsThePartBeforeABadEscape) {
  std::string out = "x";
  EXPECT_FALSE(append_percent_decoded(out, "%41%zb", PlusSign::plus));
  EXPECT_EQ(out, "xA");
}

}  // namespace
}  // namespace firn
