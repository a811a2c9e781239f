#include "packing/pack_rests.h"

#include <gtest/gtest.h>

namespace firn::server {
namespace {

constexpr UnixMs kPackAgeMs = 86'400'000;

PackCandidate on_day(int day, std::uint64_t versions, std::uint64_t bucket = 1) {
  return {bucket, versions, (1000 + day) * kPackAgeMs, std::chrono::milliseconds(kPackAgeMs)};
}

PackRests after_scan(std::uint64_t versions, std::uint64_t packed) {
  PackRests all;
  note_pack_scan(all, on_day(0, versions), {.versions = packed});
  return all;
}

TEST(PackRests, LastInProportionToTheBucketAndAtMostThirtyAges) {
  EXPECT_TRUE(after_scan(99'999, 0).rests.empty());
  EXPECT_TRUE(is_resting(after_scan(1'000'000, 0), on_day(9, 1'000'000)));
  EXPECT_FALSE(is_resting(after_scan(1'000'000, 0), on_day(10, 1'000'000)));
  EXPECT_TRUE(is_resting(after_scan(100'000'000, 0), on_day(29, 100'000'000)));
  EXPECT_FALSE(is_resting(after_scan(100'000'000, 0), on_day(30, 100'000'000)));
  EXPECT_FALSE(is_resting(after_scan(1'000'000, 0), on_day(1, 1'000'000, 2)));
}

TEST(PackRests, DoNotFollowAScanThatPackedMuch) {
  PackRests all = after_scan(1'000'000, 9'999);
  EXPECT_TRUE(is_resting(all, on_day(1, 1'000'000)));
  note_pack_scan(all, on_day(1, 1'000'000), {.versions = 10'000});
  EXPECT_TRUE(all.rests.empty());
}

TEST(PackRests, DoNotFollowAScanThatWasBlocked) {
  PackRests all;
  PackScan scan;
  scan.add({.next = metadata::ScanPoint{}, .deferred = true});
  note_pack_scan(all, on_day(0, 1'000'000), scan);
  EXPECT_TRUE(is_resting(all, on_day(1, 1'000'000))) << "a few versions were too young";
  scan.add({.deferred = true});
  note_pack_scan(all, on_day(0, 1'000'000), scan);
  EXPECT_TRUE(all.rests.empty());
}

TEST(PackRests, EndWhenTheBucketGrowsOrShrinksByATenth) {
  const PackRests all = after_scan(1'000'000, 0);
  for (const std::uint64_t versions : {900'001, 1'099'999}) EXPECT_TRUE(is_resting(all, on_day(1, versions)));
  for (const std::uint64_t versions : {900'000, 1'100'000}) EXPECT_FALSE(is_resting(all, on_day(1, versions)));
}

TEST(PackRests, ThatBeganUnderAClockFarAheadAreOverAndForgotten) {
  PackRests all = after_scan(1'000'000, 0);
  EXPECT_FALSE(is_resting(all, on_day(-365, 1'000'000)));
  note_pack_scan(all, on_day(-365, 10, 2), {});
  EXPECT_TRUE(all.rests.empty());
}

}  // namespace
}  // namespace firn::server
