#include "firn/base/json_reader.h"

#include <gtest/gtest.h>

#include <string>

namespace firn {
namespace {

TEST(JsonReader, BadTextHasNoMembers) {
  const std::string too_deep = R"({"a":)" + std::string(40, '[') + std::string(40, ']') + "}";
  for (const char* text : {"", "[1]", R"({"a":1)", R"({"a":1} x)", R"({"a":null})", too_deep.c_str()}) {
    EXPECT_EQ(find_member(parse_json(text), "a"), nullptr) << text;
  }
}

TEST(JsonReader, FindsAMemberOnlyWithItsOwnType) {
  const auto document = parse_json(R"({"text":"1","flag":false,"number":1,"array":[1],"object":{}})");
  for (const std::string_view name : {"text", "flag", "number", "array", "object", "absent"}) {
    EXPECT_EQ(text_in(document, name), name == "text" ? "1" : "");
    EXPECT_EQ(find_boolean(document, name).has_value(), name == "flag");
    EXPECT_EQ(number_in(document, name), name == "number" ? 1U : 0U);
    EXPECT_EQ(rows_in(document, name).size(), name == "array" ? 1U : 0U);
    EXPECT_EQ(find_nested(document, name) != nullptr, name == "object");
  }
}

TEST(JsonReader, NeverWrapsOrRoundsANumber) {
  const auto document = parse_json(R"({"negative":-1,"huge":18446744073709551615,"fraction":1.5})");
  EXPECT_EQ(find_integer<int>(document, "negative"), -1);
  EXPECT_FALSE(find_integer<std::uint64_t>(document, "negative"));
  EXPECT_EQ(find_integer<std::uint64_t>(document, "huge"), UINT64_MAX);
  EXPECT_FALSE(find_integer<std::int64_t>(document, "huge"));
  EXPECT_FALSE(find_integer<int>(document, "fraction"));
}

}  // namespace
}  // namespace firn
