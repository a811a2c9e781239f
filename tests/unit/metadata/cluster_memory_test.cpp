#include <gtest/gtest.h>

#include <chrono>
#include <string>
#include <thread>

#include "firn/base/wait_on.h"
#include "machine.h"
#include "test_cluster.h"

/// Actions that a node took before it stopped, and may have forgotten, do no harm after its restart.
namespace firn::metadata {
namespace {

using namespace std::chrono_literals;

/// A proposal of one node is on its way to the leader when the node ends.
class LateProposal : public testing::Test {
 protected:
  LateProposal() : cluster_(3) {
    cluster_.begin(3);
    leader_ = cluster_.leader();
    gone_ = leader_ % 3 + 1;
    third_ = gone_ % 3 + 1;
    cluster_.network().hold_proposals(NodeId{gone_}, true);
    auto proposed = begin_on(cluster_.runtime().io(0), cluster_.client(gone_).put_config("name", "old"));
    EXPECT_TRUE(cluster_.wait_until([this] { return cluster_.network().holds_proposals(); }));
    cluster_.stop(gone_);
    EXPECT_FALSE(proposed.get());
    cluster_.network().hold_proposals(NodeId{gone_}, false);
  }

  void put(std::uint32_t node, const std::string& name, const std::string& value) {
    const Result<> done = cluster_.run(cluster_.client(node).put_config(name, value));
    ASSERT_TRUE(done) << done.error().detail;
  }
  /// Once it has arrived, and what it led to.
  void expect_new() {
    cluster_.network().release_proposals();
    put(leader_, "last", "value");
    const Result<std::string> found = cluster_.run(cluster_.client(third_).find_config("name"));
    ASSERT_TRUE(found) << found.error().detail;
    EXPECT_EQ(*found, "new");
  }

  TestCluster cluster_;
  std::uint32_t leader_ = 0, gone_ = 0, third_ = 0;
};

TEST_F(LateProposal, IsNotAppliedOnceItsNodeHasStartedAgain) {
  ASSERT_TRUE(cluster_.start(gone_));
  put(gone_, "other", "value");
  put(third_, "name", "new");
  expect_new();
}

TEST_F(LateProposal, IsNotHandedOnByALeaderThatWas) {
  const Result<> handed = cluster_.hand_over(NodeId{leader_}, NodeId{third_});
  ASSERT_TRUE(handed) << handed.error().detail;
  put(third_, "name", "new");
  expect_new();
}

/// Node 3 restarts without the drive that has its newest log, and its other drive is stale. Node 2 is missing the later
/// writes too.
class OldLog : public testing::Test {
 protected:
  OldLog() : cluster_(3) {
    cluster_.begin(3);
    EXPECT_TRUE(cluster_.run(cluster_.client(3).put_config("before", "value")));
    cluster_.node(3).drive_failed(DriveIndex{0});
    EXPECT_TRUE(cluster_.wait_until([this] { return cluster_.node(3).status().members.size() == 1; }));
    cluster_.network().cut_off(NodeId{2}, 3);
    for (int i = 0; i < kWrites; ++i) {
      const Result<> done = cluster_.run(cluster_.client(3).put_config("k" + std::to_string(i), "value"));
      EXPECT_TRUE(done) << done.error().detail;
    }
    for (std::uint32_t node = 1; node <= 3; ++node) cluster_.stop(node);
    cluster_.network().heal();
    cluster_.missing_drives = {cluster_.drive(3, 1)};
    for (const std::uint32_t node : {3, 2}) EXPECT_TRUE(cluster_.start(node));
  }

  void expect_no_leader() {
    const auto elections = std::chrono::steady_clock::now() + 3s;
    while (std::chrono::steady_clock::now() < elections) {
      ASSERT_FALSE(cluster_.node(2).is_leader() || cluster_.node(3).is_leader()) << "what was acknowledged is lost";
      std::this_thread::sleep_for(5ms);
    }
  }
  void expect_all() {
    for (int i = 0; i < kWrites; ++i) {
      const Result<std::string> found = cluster_.run(cluster_.client(2).find_config("k" + std::to_string(i)));
      ASSERT_TRUE(found) << i << ": " << found.error().detail;
    }
  }

  static constexpr int kWrites = 20;
  TestCluster cluster_;
};

TEST_F(OldLog, GivesNoVoteUntilTheOthersHaveBroughtItUpToDate) {
  expect_no_leader();
  ASSERT_TRUE(cluster_.start(1));
  expect_all();
  // It now supersedes the missing drive's record.
  EXPECT_TRUE(cluster_.wait_until([this] { return cluster_.node(3).status().log_set > UINT32_MAX; }));
  EXPECT_TRUE(cluster_.wait_until([this] { return cluster_.voters() == 3; }));
  cluster_.missing_drives.clear();
  cluster_.stop(3);
  ASSERT_TRUE(cluster_.start(3));
  cluster_.stop(1);
  expect_all();
  EXPECT_TRUE(cluster_.run(cluster_.client(3).put_config("after", "value")));
}

TEST_F(OldLog, IsFollowedByTheNewestThoughTheClusterHasGoneOnWithoutThatOne) {
  ASSERT_TRUE(cluster_.start(1));
  ASSERT_TRUE(cluster_.wait_until([this] { return cluster_.node(3).status().log_set > UINT32_MAX; }));
  cluster_.stop(3);
  cluster_.missing_drives = {cluster_.drive(3, 0)};
  ASSERT_TRUE(cluster_.start(3));
  EXPECT_TRUE(cluster_.run(cluster_.client(1).put_config("after", "value")));
  EXPECT_TRUE(cluster_.wait_until([this] { return cluster_.voters() == 3; }));
  EXPECT_TRUE(cluster_.run(cluster_.client(3).find_config("after")));
}

TEST_F(OldLog, IsForgottenWhenTheNodeStartsWithItsNewestAgain) {
  expect_no_leader();
  cluster_.missing_drives.clear();
  cluster_.stop(3);
  ASSERT_TRUE(cluster_.start(3));
  expect_all();
}

/// Ten years ahead.
class FastClock final : public Clock {
 public:
  UnixMs now_unix_ms() const override { return system_clock_source().now_unix_ms() + kAhead.count(); }
  std::chrono::steady_clock::time_point steady_now() const override { return system_clock_source().steady_now(); }

 private:
  static constexpr std::chrono::milliseconds kAhead = 24h * 3'650;
};

TEST(ClusterMemory, OfTimeIsNotSpoiltByANodeWhoseClockIsFarAhead) {
  TestCluster cluster(3);
  cluster.begin(3);
  cluster.stop(3);
  FastClock fast;
  cluster.options.local.clock = &fast;
  ASSERT_TRUE(cluster.start(3));
  ASSERT_TRUE(cluster.run(cluster.client(3).register_gateway(gateway(1))));
  cluster.stop(3);
  const Result<Bucket> made = cluster.run(cluster.client(1).create_bucket("bucket", ""));
  ASSERT_TRUE(made) << made.error().detail;
  EXPECT_NEAR(static_cast<double>(made->created_ms), static_cast<double>(system_clock_source().now_unix_ms()), 60'000);
}

}  // namespace
}  // namespace firn::metadata
