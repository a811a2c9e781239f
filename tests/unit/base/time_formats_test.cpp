#include "firn/base/time_formats.h"

#include <gtest/gtest.h>

#include <ctime>
#include <iomanip>
#include <sstream>

namespace firn {
namespace {

std::string formatted_by_libc(UnixMs time, const char* format) {
  const std::time_t seconds = time / 1000;
  std::tm parts{};
  std::ostringstream text;
  text << std::put_time(gmtime_r(&seconds, &parts), format);
  return text.str();
}

TEST(Date, IsWrittenAsS3AndHttpWriteIt) {
  EXPECT_EQ(iso8601(784'111'777'042), "1994-11-06T08:49:37.000Z") << "as the next, whose second it is";
  EXPECT_EQ(http_date(784'111'777'042), "Sun, 06 Nov 1994 08:49:37 GMT");
  EXPECT_EQ(http_date(1'709'164'800'000), "Thu, 29 Feb 2024 00:00:00 GMT");
  EXPECT_EQ(iso8601(0), "1970-01-01T00:00:00.000Z");
}

TEST(Date, IsReadInEverySpelling) {
  for (const char* text : {"Sun, 06 Nov 1994 08:49:37 GMT", "Sunday, 06-Nov-94 08:49:37 GMT",
                           "Sun Nov  6 08:49:37 1994", "1994-11-06T08:49:37Z", "1994-11-06T08:49:37.999Z"}) {
    EXPECT_EQ(parse_date(text), 784'111'777'000) << text;
  }
  EXPECT_EQ(parse_date("Sun Nov 16 08:49:37 1994"), 784'975'777'000);
}

TEST(Date, IsNoneWhenItIsNonsense) {
  for (const char* text :
       {"", "yesterday", "Sun, 06 Nov 1994", "Sun, 31 Feb 1994 08:49:37 GMT", "Sun, 06 Nov 1994 25:49:37 GMT",
        "Sun, 06 Nov 1994 08:49:37 GMT.", "1994-13-06T08:49:37Z", "784111777"}) {
    EXPECT_EQ(parse_date(text), std::nullopt) << text;
  }
}

TEST(RetentionDate, KeepsMillisecondsAndHonoursOffsets) {
  for (const char* text : {"2030-01-02T03:04:05.5Z", "2030-01-02T03:04:05.500999Z", "2030-01-02T08:34:05.50+05:30",
                           "2030-01-01T23:04:05.500-04:00"}) {
    EXPECT_EQ(rfc3339(parse_rfc3339(text).value_or(0)), "2030-01-02T03:04:05.500Z") << text;
  }
  for (const char* text : {"", "2030-01-02", "2030-01-02T03:04:05", "2030-01-02T03:04:05.Z",
                           "2030-01-02T03:04:05+24:00", "1969-12-31T23:59:59Z", "9999-12-31T23:59:59-01:00"}) {
    EXPECT_FALSE(parse_rfc3339(text)) << text;
  }
}

TEST(Date, FixedWidthFormatsAgreeWithLibcAndParseBack) {
  for (UnixMs time = 0; time < 253'402'300'800'000; time += 50'000'000'017) {
    ASSERT_EQ(http_date(time), formatted_by_libc(time, "%a, %d %b %Y %H:%M:%S GMT"));
    ASSERT_EQ(amz_date(time), formatted_by_libc(time, "%Y%m%dT%H%M%SZ"));
    ASSERT_EQ(parse_date(http_date(time)), to_whole_seconds(time));
    ASSERT_EQ(parse_amz_date(amz_date(time)), to_whole_seconds(time));
    ASSERT_EQ(parse_rfc3339(rfc3339(time)), time);
  }
}

TEST(Date, VariableWidthFormatsAgreeWithLibcInAnyYear) {
  const auto check = [](UnixMs time) {
    ASSERT_EQ(iso8601_seconds(time), formatted_by_libc(time, "%Y-%m-%dT%H:%M:%SZ"));
    ASSERT_EQ(readable_utc(time), formatted_by_libc(time, "%Y-%m-%d %H:%M:%S UTC"));
  };
  for (UnixMs time = -70'000'000'000'000; time < 2'000'000'000'000'000; time += 400'000'000'017) check(time);
  for (const UnixMs time : {INT64_MIN, UnixMs{-1}, UnixMs{0}, UnixMs{999}, INT64_MAX}) check(time);
  EXPECT_EQ(iso8601_seconds(253'402'300'800'000), "10000-01-01T00:00:00Z");
}

TEST(Date, BasicFormIsStrict) {
  for (const char* text : {"", "20260212T093000", "20260212T093000Z ", "20260230T093000Z", "2026-02-12T09:30:00Z"}) {
    EXPECT_EQ(parse_amz_date(text), std::nullopt) << text;
  }
}

}  // namespace
}  // namespace firn
