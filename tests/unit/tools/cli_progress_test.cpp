#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <boost/json/parse.hpp>
#include <chrono>
#include <string>

#include "bundle_file.h"
#include "commands/await_data.h"
#include "commands/prepare.h"
#include "progress.h"
#include "terminal.h"

namespace firn::cli {
namespace {

using namespace std::chrono_literals;
using testing::ElementsAre;

constexpr Terminal kAscii{.mode = Terminal::Mode::live};
constexpr Terminal kUnicode{.mode = Terminal::Mode::live, .unicode = true};

TEST(AProgressLine, HasABarWithATotalAndASpinnerWithout) {
  EXPECT_EQ(format_activity({"Scrubbing", 1 << 20, 4 << 20, "bytes"}, {5s, 16'384}, kAscii, 120),
            "[#####...............]  25% Scrubbing: 1.0 MiB of 4.0 MiB, 16.0 KiB/s, 3m13s left");
  EXPECT_EQ(format_activity({"Comparing", 700, 0, "extents"}, {64s, 11}, kAscii, 120),
            "| Comparing: 700 extents, 11/s, 1m04s");
}

TEST(AProgressLine, FitsEveryWidth) {
  for (std::size_t columns = 1; columns < 130; ++columns) {
    for (const std::uint64_t total : {0U, 3U, 9U}) {
      const Activity activity{"Title", 7, total, "files", std::string(200, 'x')};
      EXPECT_LT(format_activity(activity, {1s, 1}, kAscii, columns).size(), columns);
    }
  }
  EXPECT_THAT(split_to_width("a雪雪b", 4, true), ElementsAre("a雪", "雪b"));
}

TEST(AProgressLine, HasNoControlCharactersOfTheServer) {
  // The last two are U+202E, which reverses the text, and a lone byte that some terminals read as ESC [.
  const std::string title = std::string("é\x1b[2J\r\n\xc2\x9b") + "\xe2\x80" + "\xae\x9b";
  EXPECT_EQ(format_activity({title}, {}, kUnicode, 80), "⠋ é?[2J?????: 0s");
}

TEST(ASupportBundle, KeepsOnlyTheOriginOfAUrl) {
  EXPECT_EQ(redact_urls("to https://h:1/a/secret and HTTP://h?t=secret\nor http://h:2 http://h/"),
            "to https://h:1/[redacted] and HTTP://h/[redacted]\nor http://h:2 http://h/");
  EXPECT_EQ(redact_urls("http://ada:se/cr@et@h:1/x, s3://bucket/table"), "http://[redacted] s3://bucket/table");
}

DataState::Phase phase_of_drain(const std::string& status) {
  return judge({DataGoal::Kind::drained_drive, 3}, boost::json::parse(status).as_object()).phase;
}

TEST(ADrain, IsFinishedOnlyWhenTheDriveCanBeRetired) {
  using enum DataState::Phase;
  const std::string empty = R"({"drives": [{"drive": 3, "leaving": true, "places": 0}], )";
  EXPECT_EQ(phase_of_drain(R"({"drives": [{"drive": 3, "leaving": true, "places": 1}]})"), moving);
  EXPECT_EQ(phase_of_drain(R"({"drives": [{"drive": 3, "leaving": false, "places": 0}]})"), cancelled);
  EXPECT_EQ(phase_of_drain(empty + R"("repair": {"extents_owed": 2, "state": "queued"}})"), repairing);
  EXPECT_EQ(phase_of_drain(empty + R"("repair": {"extents_owed": null}, "why_unknown": "no leader"})"), repairing);
  EXPECT_EQ(phase_of_drain(empty + R"("repair": {"extents_owed": 2, "state": "stuck"}})"), impossible);
  EXPECT_EQ(phase_of_drain(empty + R"("repair": {"extents_owed": 0, "state": "idle"}})"), reached);
}

TEST(AShrink, NeedsATenthOfTheRemainingDrivesFree) {
  const auto status = boost::json::parse(R"({"drives": [
      {"node": 1, "capacity_bytes": 100, "live_bytes": 40}, {"node": 2, "capacity_bytes": 100, "live_bytes": 40},
      {"node": 3, "capacity_bytes": 100, "live_bytes": 40}, {"node": 4, "capacity_bytes": 100, "live_bytes": 40},
      {"node": 5, "capacity_bytes": 100, "live_bytes": 21, "leaving": true}]})");
  EXPECT_TRUE(check_room_without(status.as_object(), {4}));
  EXPECT_EQ(check_room_without(status.as_object(), {3, 4}).code(), Errc::invalid_request);
}

}  // namespace
}  // namespace firn::cli
