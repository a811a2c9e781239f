// The parsers of values and files, one by one.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <map>

#include "firn/config/quantities.h"
#include "src/env_file.h"
#include "src/paths.h"
#include "src/text.h"

namespace firn::config {
namespace {

using namespace std::string_literals;
using ::testing::ElementsAre;
using ::testing::HasSubstr;
using ::testing::Not;
using ::testing::Pair;

const char* only_home(const char* name) { return std::string_view(name) == "HOME" ? "/home/me" : nullptr; }

std::string outcome(const Result<std::string>& result) { return result ? *result : "error: " + result.error().message; }

TEST(ParseSize, AcceptsDecimalAndBinaryUnits) {
  const std::map<std::string, std::uint64_t> sizes{
      {"1048576", 1 << 20}, {"1Gi", 1 << 30},      {"512Mi", 512 << 20},    {"1G", 1'000'000'000}, {"1.5GiB", 3 << 29},
      {"1gib", 1 << 30},    {"64 MB", 64'000'000}, {"200MiB/s", 200 << 20}, {"0.5k", 500},         {"7B", 7}};
  for (const auto& [text, bytes] : sizes) EXPECT_EQ(parse_size(text), bytes) << text;
}

TEST(ParseSize, RejectsWhatIsAmbiguousOrTooLarge) {
  for (const char* text : {"", "GiB", "1,5GiB", "1.000", "1.000B", "1.2.3G", "1.G", "1G1M", "-1G", "1e9", "100Mb/s",
                           "1 000", "16777216TiB", "99999999999999999999"}) {
    EXPECT_EQ(parse_size(text), std::nullopt) << text;
  }
}

TEST(ParseDuration, AddsUpItsTerms) {
  const std::map<std::string, std::uint64_t> durations{{"600", 600},      {"30s", 30},     {"90d", 7'776'000},
                                                       {"1h30m", 5'400},  {"1.5h", 5'400}, {"1H 30 min", 5'400},
                                                       {"2w", 1'209'600}, {"2000ms", 2},   {"0s", 0}};
  for (const auto& [text, seconds] : durations) EXPECT_EQ(parse_duration(text), seconds) << text;
}

TEST(ParseDuration, RejectsWhatIsAmbiguousOrNotWholeSeconds) {
  for (const char* text : {"", "h", "1M", "1h30", "500ms", "1.5", "1:30", "-5s", "1y", "99999999999999999w"}) {
    EXPECT_EQ(parse_duration(text), std::nullopt) << text;
  }
}

TEST(DecodeText, YieldsUtf8WithLineFeeds) {
  for (const auto& bytes : {"\xEF\xBB\xBF"
                            "a\r\n\xC3\xA9"s,
                            "a\r\xC3\xA9"s,
                            "\xFF\xFE"
                            "a\0\r\0\n\0\xE9\0"s,
                            "\xFE\xFF\0a\0\n\0\xE9"s, "a\0\n\0\xE9\0"s, "\xFF\xFE\0\0a\0\0\0\n\0\0\0\xE9\0\0\0"s}) {
    EXPECT_EQ(outcome(decode_text(bytes)), "a\n\xC3\xA9");
  }
}

TEST(DecodeText, RejectsWhatIsNotText) {
  for (const auto& bytes : {"\xFF\xFE"
                            "a"s,
                            "\xFF\xFE"
                            "a\0\x01\xD8"s,
                            "name\0value"s}) {
    EXPECT_THAT(outcome(decode_text(bytes)), HasSubstr("save it as UTF-8"));
  }
}

TEST(ExpandVariables, SubstitutesOrNamesTheMissingVariable) {
  EXPECT_EQ(outcome(expand_variables("${HOME}/a${NO:-b}$${HOME}$HOME", only_home)), "/home/me/ab${HOME}$HOME");
  EXPECT_THAT(outcome(expand_variables("${NO}", only_home)), HasSubstr("variable NO, which is not set"));
  EXPECT_THAT(outcome(expand_variables("s3cret${", only_home)), AllOf(HasSubstr("error"), Not(HasSubstr("s3cret"))));
}

TEST(CleanPath, DoesWhatAShellWouldHaveDone) {
  for (const char* text : {"/home/me/d\r", "\"/home/me/d\"\r", " '~/d' ", "$HOME/d", "\xE2\x80\x9C~/d\xE2\x80\x9D"}) {
    EXPECT_EQ(outcome(clean_path(text, only_home)), "/home/me/d") << text;
  }
  EXPECT_EQ(outcome(clean_path("/it's/a~b", only_home)), "/it's/a~b");
  for (const char* text : {"\"/a", "/a'", "~other/d", "$NO/d", "/a\rb"}) {
    EXPECT_THAT(outcome(clean_path(text, only_home)), HasSubstr("error")) << text;
  }
}

TEST(AbsoluteDirectory, HasOneSpelling) {
  for (const char* text : {"/mnt/d", "/mnt/d/", "/mnt//d/.", "/mnt/x/../d//"}) {
    EXPECT_EQ(absolute_directory(text).string(), "/mnt/d") << text;
  }
}

TEST(ParseEnvFile, ReadsShellAssignments) {
  const auto file = parse_env_file(
      "# comment\r\nexport A=\"x y\" # note\r\n minio_b = '${A}'\r\n\r\nC=${A}#1 # note\r\nD=\"a\"b\"\r\nE=\r\n", "f",
      only_home);
  ASSERT_TRUE(file) << file.error().message;
  EXPECT_THAT(file->variables, ElementsAre(Pair("A", "x y"), Pair("C", "x y#1"), Pair("D", "a\"b"), Pair("E", ""),
                                           Pair("MINIO_B", "${A}")));
}

TEST(ParseEnvFile, WarnsOfARepeatedName) {
  const auto file = parse_env_file("A=1\nA=2\n", "f", only_home);
  EXPECT_EQ(file->variables.at("A"), "2");
  EXPECT_THAT(file->warnings, ElementsAre(HasSubstr("f, line 2: A is set again")));
}

TEST(ParseEnvFile, NamesTheBadLineWithoutItsValue) {
  for (const char* text : {"A=1\ns3cret\n", "A=1\nB=\"s3cret\n", "A=1\nB: s3cret=\n", "A=1\nB=s3cret${NO}\n"}) {
    const auto file = parse_env_file(text, "f", only_home);
    ASSERT_FALSE(file) << text;
    EXPECT_THAT(file.error().message, AllOf(HasSubstr("f, line 2"), Not(HasSubstr("s3cret"))));
  }
}

}  // namespace
}  // namespace firn::config
