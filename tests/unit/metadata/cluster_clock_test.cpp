#include "server/cluster_clock.h"

#include <gtest/gtest.h>

namespace firn::metadata {
namespace {

using namespace std::chrono_literals;

class SetClock final : public Clock {
 public:
  UnixMs now_unix_ms() const override { return kStart + (passed + ahead).count(); }
  std::chrono::steady_clock::time_point steady_now() const override {
    return std::chrono::steady_clock::time_point(passed);
  }
  static constexpr UnixMs kStart = 1'800'000'000'000;
  std::chrono::milliseconds passed = 1h;
  std::chrono::milliseconds ahead = 0s;
};

constexpr std::chrono::milliseconds kYears = 24h * 3'650;

struct ClusterClocks : testing::Test {
  void hear(std::uint32_t node, std::chrono::milliseconds ahead) {
    clock.heard(NodeId{node}, right_now() + ahead.count(), clock.question());
  }
  UnixMs right_now() const { return SetClock::kStart + own.passed.count(); }
  std::chrono::milliseconds ahead() const { return std::chrono::milliseconds(clock.now_unix_ms() - right_now()); }

  SetClock own;
  UnixMs reached = 0;
  ClusterClock clock{own, [this] { return reached; }};
};

TEST_F(ClusterClocks, GoByMostOfThem) {
  own.ahead = kYears;
  EXPECT_EQ(ahead(), kYears) << "there is nothing else to go by";
  hear(2, 0s);
  hear(3, 10ms);
  EXPECT_LE(ahead(), 2s);
  own.ahead = -kYears;
  EXPECT_GE(ahead(), -2s);
  own.ahead = 500ms;
  EXPECT_EQ(ahead(), 500ms) << "not worth a change";
  hear(3, kYears);
  EXPECT_EQ(ahead(), 500ms) << "another is wrong";
}

TEST_F(ClusterClocks, ThatArePutRightAreRightAtOnce) {
  own.ahead = -kYears;
  hear(2, 0s);
  hear(3, 0s);
  own.ahead = 0s;
  own.passed += 10min;
  EXPECT_EQ(ahead(), 0s);
}

TEST_F(ClusterClocks, OfTwoGoByTheEarlierUnlessTheStateIsFurther) {
  own.ahead = kYears;
  hear(2, 0s);
  EXPECT_LE(ahead(), 1s);
  own.ahead = 0s;
  hear(2, -1h);
  EXPECT_LE(ahead(), -59min);
  reached = right_now();
  EXPECT_EQ(ahead(), 0s);
}

TEST_F(ClusterClocks, OfThreeGoByTheMedianThoughTheStateIsFurther) {
  own.ahead = kYears;
  hear(2, 0s);
  hear(3, 0s);
  reached = right_now() + 3'600'000;
  EXPECT_LE(ahead(), 1s);
}

TEST_F(ClusterClocks, AreNotToldByAnswersThatTookLong) {
  const std::int64_t question = clock.question();
  own.passed += 2s;
  clock.heard(NodeId{2}, right_now(), question);
  EXPECT_EQ(clock.heard_of(), 0U);
  hear(2, 0s);
  EXPECT_EQ(clock.heard_of(), 1U);
  own.passed += 2h;
  hear(3, 0s);
  EXPECT_EQ(clock.heard_of(), 1U) << "node 2 has said nothing for two hours";
}

TEST_F(ClusterClocks, ResetTheStateOnlyWhenAllNodesApplyResetsAndAMajorityIsBehindIt) {
  const std::set<NodeId> others{NodeId{2}, NodeId{3}, NodeId{4}};
  const auto hear_current = [&](std::uint32_t node, std::chrono::milliseconds ahead) {
    hear(node, ahead);
    clock.applies_resets(NodeId{node});
  };
  reached = right_now() + kYears.count();
  hear_current(2, 0s);
  hear_current(3, 0s);
  EXPECT_FALSE(clock.agree_on_reset(others)) << "node 4 has not answered";
  hear_current(4, kYears);
  EXPECT_TRUE(clock.agree_on_reset(others));
  own.passed += 20s;
  hear_current(2, 0s);
  hear_current(3, 0s);
  EXPECT_FALSE(clock.agree_on_reset(others)) << "node 4 is down";
  hear(4, 0s);
  EXPECT_FALSE(clock.agree_on_reset(others)) << "node 4 runs release 0.1.0";
  hear_current(3, kYears);
  hear_current(4, kYears);
  EXPECT_FALSE(clock.agree_on_reset(others)) << "two of four are no majority";
}

}  // namespace
}  // namespace firn::metadata
