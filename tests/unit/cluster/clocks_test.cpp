#include "firn/cluster/membership/clocks.h"

#include <gtest/gtest.h>

namespace firn::server {
namespace {

using namespace std::chrono_literals;

class SetClock final : public Clock {
 public:
  UnixMs now_unix_ms() const override { return 1'800'000'000'000 + (passed + step).count(); }
  std::chrono::steady_clock::time_point steady_now() const override {
    return std::chrono::steady_clock::time_point(passed);
  }
  std::chrono::milliseconds passed = 1h;
  std::chrono::milliseconds step = 0s;
};

struct Clocks : testing::Test {
  /// The node says the time by a clock that is so far ahead.
  bool hear(std::uint32_t node, std::chrono::milliseconds ahead) {
    return clocks.heard(NodeId{node}, static_cast<std::uint64_t>(clock.now_unix_ms() + ahead.count()));
  }
  SetClock clock;
  ClockComparison clocks{clock};
};

TEST_F(Clocks, AreWarnedOfOnceWhenTheyAreFarApart) {
  EXPECT_FALSE(hear(2, 59s));
  EXPECT_TRUE(hear(3, -1h));
  EXPECT_FALSE(hear(3, -1h));
  EXPECT_TRUE(hear(4, 61s));
  EXPECT_FALSE(hear(3, 0s));
  EXPECT_TRUE(hear(3, -1h)) << "again";
  EXPECT_EQ(clocks.apart(), 1h);
  EXPECT_EQ(clocks.ahead(),
            (std::map<NodeId, std::chrono::seconds>{{NodeId{2}, 59s}, {NodeId{3}, -1h}, {NodeId{4}, 61s}}));
}

TEST_F(Clocks, GiveTheTimeOfMostNodes) {
  hear(2, -5min);
  EXPECT_EQ(clocks.now_unix_ms(), clock.now_unix_ms()) << "one against one";
  hear(3, -5min);
  clock.passed += 10s;
  EXPECT_EQ(clocks.now_unix_ms(), clock.now_unix_ms() - 300'000);
  hear(4, 2s);
  EXPECT_EQ(clocks.now_unix_ms(), clock.now_unix_ms()) << "two against two";
  hear(3, 1s);
  EXPECT_EQ(clocks.now_unix_ms(), clock.now_unix_ms()) << "node 2 is the outlier";
}

TEST_F(Clocks, ShowAStepOfTheOwnClockBeforeTheNextHeartbeat) {
  hear(2, 0s);
  hear(3, 30s);
  clock.passed += 500ms;
  clock.step = 1h;
  EXPECT_EQ(clocks.ahead(), (std::map<NodeId, std::chrono::seconds>{{NodeId{2}, -1h}, {NodeId{3}, 30s - 1h}}));
  hear(2, -1h);
  clock.step = 0s;
  EXPECT_EQ(clocks.apart(), 30s) << "and its correction";
}

TEST_F(Clocks, OfNodesThatSayNothingAreNotKnown) {
  EXPECT_FALSE(clocks.heard(NodeId{2}, 0)) << "an older release";
  EXPECT_TRUE(clocks.ahead().empty());
  hear(3, 1h);
  clock.passed += ClockComparison::kHeardWithin + 1s;
  EXPECT_TRUE(clocks.ahead().empty()) << "it may have been put right since";
  EXPECT_EQ(clocks.apart(), 0s);
}

}  // namespace
}  // namespace firn::server
