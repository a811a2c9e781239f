#include <gtest/gtest.h>

#include <algorithm>
#include <chrono>
#include <cstdlib>
#include <random>
#include <set>
#include <thread>

#include "server/cluster_message.h"
#include "test_cluster.h"

namespace firn::metadata {
namespace {

std::set<std::string> names(TestCluster& cluster, std::uint32_t node) {
  std::set<std::string> all;
  const Result<std::vector<Bucket>> listed = cluster.run(cluster.client(node).list_buckets("", "", 10'000));
  EXPECT_TRUE(listed) << (listed ? "" : listed.error().detail);
  if (listed) {
    for (const Bucket& bucket : *listed) all.insert(bucket.name);
  }
  return all;
}

Result<Bucket> create(TestCluster& cluster, std::uint32_t node, const std::string& name) {
  return cluster.run(cluster.client(node).create_bucket(name, ""));
}

TEST(Cluster, AnswersReadsOnEveryNodeWithWhatWasWrittenOnAnyBefore) {
  TestCluster cluster(3);
  cluster.begin(3);
  std::set<std::string> written;
  for (std::uint32_t i = 0; i < 30; ++i) {
    const std::string name = "bucket-" + std::to_string(i);
    const Result<Bucket> made = create(cluster, 1 + i % 3, name);
    ASSERT_TRUE(made) << made.error().detail;
    written.insert(name);
    ASSERT_TRUE(cluster.run(cluster.client(1 + (i + 1) % 3).find_bucket(name))) << i;
    ASSERT_TRUE(cluster.run(cluster.client(1 + (i + 2) % 3).find_bucket(name))) << i;
  }
  for (std::uint32_t node = 1; node <= 3; ++node) EXPECT_EQ(names(cluster, node), written);
  EXPECT_EQ(create(cluster, 2, "bucket-7").code(), Errc::bucket_already_owned_by_you);
}

TEST(Cluster, SparesNodesThatDontWaitForItTheNewsOfEachCommit) {
  TestCluster cluster(3);
  // Heartbeats are rare, so that hardly any are counted.
  cluster.options.tick = std::chrono::milliseconds(2);
  cluster.options.heartbeat_ticks = 1000;
  cluster.options.election_ticks = 1001;
  cluster.begin(3);
  const std::uint32_t leader = cluster.leader();
  ASSERT_NE(leader, 0U);
  ASSERT_TRUE(create(cluster, leader, "first"));  // The election's messages have been sent by then.
  const std::uint64_t before = cluster.network().sent_by(NodeId{leader});
  constexpr std::uint64_t kWrites = 50;
  for (std::uint64_t i = 0; i < kWrites; ++i) ASSERT_TRUE(create(cluster, leader, "bucket-" + std::to_string(i)));
  // The entry itself goes to each of the two others.
  EXPECT_LT(cluster.network().sent_by(NodeId{leader}) - before, 3 * kWrites);
}

TEST(Cluster, WritesWhatNodesOfTheReleaseBeforeKnowUntilItsLevelIsRaised) {
  TestCluster cluster(3);
  const auto restart = [&cluster](std::uint32_t known_level) {
    cluster.stop(3);
    cluster.options.local.feature_level = known_level;
    return cluster.start(3);
  };
  cluster.options.local.feature_level = 2;
  cluster.begin(3);
  ASSERT_TRUE(restart(1));
  ASSERT_TRUE(create(cluster, 1, "before"));
  EXPECT_EQ(names(cluster, 3), std::set<std::string>{"before"});
  EXPECT_FALSE(cluster.node(3).status().failed);

  ASSERT_TRUE(restart(2));
  EXPECT_EQ(cluster.node(1).status().feature_level, 1U);
  for (const std::uint32_t node : {1U, 2U}) ASSERT_TRUE(cluster.run(cluster.node(node).raise_level()));
  ASSERT_TRUE(create(cluster, 1, "behind"));
  for (std::uint32_t node = 1; node <= 3; ++node) {
    EXPECT_EQ(names(cluster, node), (std::set<std::string>{"before", "behind"}));
    EXPECT_EQ(cluster.node(node).status().feature_level, 2U);
  }
  EXPECT_EQ(restart(1).code(), Errc::unsupported_version);
}

TEST(Cluster, GoesOnWithoutAnyOneNodeAndTakesItBack) {
  TestCluster cluster(3);
  cluster.begin(3);
  std::set<std::string> written;
  for (std::uint32_t away = 1; away <= 3; ++away) {
    cluster.stop(away);
    for (std::uint32_t node = 1; node <= 3; ++node) {
      if (node == away) continue;
      const std::string name = "without-" + std::to_string(away) + "-on-" + std::to_string(node);
      const Result<Bucket> made = create(cluster, node, name);
      ASSERT_TRUE(made) << made.error().detail;
      written.insert(name);
    }
    const Result<> started = cluster.start(away);
    ASSERT_TRUE(started) << started.error().detail;
    EXPECT_EQ(names(cluster, away), written);
  }
}

TEST(Cluster, KeepsEverythingWhenAllNodesStartAgain) {
  TestCluster cluster(3);
  cluster.begin(3);
  ASSERT_TRUE(create(cluster, 1, "kept"));
  for (const bool flush : {false, true}) {
    cluster.options.local.flush_at_stop = flush;
    for (std::uint32_t node = 1; node <= 3; ++node) cluster.stop(node);
    for (std::uint32_t node = 1; node <= 3; ++node) {
      const Result<> started = cluster.start(node);
      ASSERT_TRUE(started) << started.error().detail;
    }
    EXPECT_EQ(names(cluster, 3), std::set<std::string>{"kept"});
  }
}

TEST(Cluster, BringsABehindNodeUpToDateWhileItWritesAfterARestart) {
  TestCluster cluster(3);
  cluster.begin(3);
  std::atomic<int> written = 0;
  std::atomic<int> refused = 0;
  const auto write = [&](std::uint32_t node, int count) {
    for (int i = 0; i < count; ++i) {
      if (!create(cluster, node, "bucket-" + std::to_string(written++))) ++refused;
    }
  };
  for (int round = 0; round < 4; ++round) {
    cluster.stop(3);
    write(1, 20);
    // After this, no node has node 3's missing entries in memory, and some new entries are not on disk yet.
    for (const std::uint32_t node : {1U, 2U}) cluster.stop(node);
    for (const std::uint32_t node : {1U, 2U}) ASSERT_TRUE(cluster.start(node));
    std::vector<std::thread> writers;
    for (std::uint32_t i = 0; i < 8; ++i) writers.emplace_back(write, 1 + i % 2, 40);
    const Result<> started = cluster.start(3);
    for (std::thread& writer : writers) writer.join();
    ASSERT_TRUE(started);
    EXPECT_EQ(refused, 0);
    EXPECT_EQ(names(cluster, 3).size(), static_cast<std::size_t>(written));
    for (const std::uint32_t node : {1U, 2U, 3U}) ASSERT_FALSE(cluster.node(node).status().failed) << node;
  }
}

TEST(Cluster, AnswersNothingOnTheSideWithoutMostVoters) {
  TestCluster cluster(3);
  cluster.options.patience = std::chrono::seconds(2);  // An election may take longer.
  cluster.begin(3);
  ASSERT_NE(cluster.leader(), 0U);
  ASSERT_TRUE(create(cluster, 1, "before"));
  const std::uint32_t old = cluster.leader();
  cluster.network().cut_off(NodeId{old}, 3);
  const Result<Bucket> lonely = create(cluster, old, "lonely");
  ASSERT_FALSE(lonely);
  EXPECT_TRUE(lonely.code() == Errc::ambiguous || lonely.code() == Errc::durability_unavailable);
  EXPECT_EQ(cluster.run(cluster.client(old).find_bucket("before")).code(), Errc::durability_unavailable);
  const std::uint32_t other = old % 3 + 1;
  ASSERT_TRUE(cluster.wait_until([&] {
    const NodeId leading = cluster.node(other).leader();
    return leading != NodeId{} && leading != NodeId{old};
  }));
  const Result<Bucket> made = create(cluster, other, "most");
  ASSERT_TRUE(made) << made.error().detail;
  cluster.network().heal();
  EXPECT_TRUE(cluster.wait_until([&] { return cluster.run(cluster.client(old).find_bucket("most")).has_value(); }));
}

TEST(Cluster, LetsNodesInAndMakesThemVoters) {
  TestCluster cluster(4);
  cluster.options.voters_max = 3;
  cluster.begin(1);
  ASSERT_TRUE(create(cluster, 1, "first"));
  for (std::uint32_t node = 2; node <= 4; ++node) {
    const Result<> joined = cluster.join(node);
    ASSERT_TRUE(joined) << joined.error().detail;
  }
  EXPECT_TRUE(cluster.wait_until([&] { return cluster.voters() == 3 && cluster.node(1).members().size() == 4; }));
  for (std::uint32_t node = 1; node <= 4; ++node) {
    EXPECT_EQ(names(cluster, node), std::set<std::string>{"first"});
    const Result<Bucket> made = create(cluster, node, "of-" + std::to_string(node));
    EXPECT_TRUE(made) << made.error().detail;
    EXPECT_TRUE(cluster.run(cluster.client(node).delete_bucket("of-" + std::to_string(node))));
  }
}

TEST(Cluster, FillsAWipedNodeFromASnapshotUnderANewNumber) {
  TestCluster cluster(3);
  cluster.options.entries_kept = 10;
  cluster.begin(3);
  std::set<std::string> written;
  for (int i = 0; i < 200; ++i) {
    const std::string name = "bucket-" + std::to_string(i);
    ASSERT_TRUE(create(cluster, 1 + i % 2, name));
    written.insert(name);
  }
  cluster.wipe(3);
  const Result<> joined = cluster.join(3);
  ASSERT_TRUE(joined) << joined.error().detail;
  EXPECT_TRUE(cluster.wait_until([&] { return cluster.node(3).status().applied_index >= 200; }));
  EXPECT_EQ(names(cluster, 3), written);
  EXPECT_TRUE(cluster.wait_until([&] { return cluster.voters() == 3; }));
  const Result<Node::VerifyReport> verified = cluster.run(cluster.node(3).verify());
  ASSERT_TRUE(verified) << verified.error().detail;
  EXPECT_EQ(verified->problems, 0u);
  // As a voter it can be one of two that go on.
  cluster.stop(1);
  const Result<Bucket> made = create(cluster, 3, "after");
  EXPECT_TRUE(made) << made.error().detail;
  cluster.stop(3);
  ASSERT_TRUE(cluster.start(3));
  written.insert("after");
  EXPECT_EQ(names(cluster, 3), written);
}

TEST(Cluster, BringsANodeBackFromTheLogThoughAnotherLeadsByThen) {
  TestCluster cluster(3);
  cluster.options.entries_kept = 2'000;  // Ten of them are kept unconditionally.
  cluster.begin(3);
  const NodeId first{cluster.leader()};
  const NodeId away{first.value % 3 + 1};
  const NodeId next{away.value % 3 + 1};
  ASSERT_TRUE(cluster.wait_until([&] { return cluster.network().has_received(next, kKeepLog); }));
  cluster.stop(away.value);
  constexpr int kWrites = 100;
  const std::string value(8'000, 'x');
  for (int i = 0; i < kWrites; ++i) {
    ASSERT_TRUE(cluster.run(cluster.client(first.value).put_config("k" + std::to_string(i), value)));
  }
  for (const NodeId node : {first, next}) {
    ASSERT_TRUE(cluster.wait_until([&] { return cluster.node(node.value).status().persisted_index > kWrites / 2; }));
  }
  ASSERT_TRUE(cluster.hand_over(first, next));
  ASSERT_TRUE(cluster.start(away.value));
  ASSERT_TRUE(cluster.wait_until([&] { return cluster.node(away.value).status().applied_index >= kWrites; }));
  for (const NodeId node : {first, next}) EXPECT_FALSE(cluster.network().has_offered_snapshot(node, away));
}

TEST(Cluster, FillsANodeAtOnceThoughTheLeaderChangedWhileItFetched) {
  TestCluster cluster(3);
  cluster.begin(3);
  ASSERT_TRUE(create(cluster, 1, "before"));
  cluster.network().hold_snapshots(true);
  cluster.wipe(3);
  const Result<> joined = cluster.join(3);
  ASSERT_TRUE(joined) << joined.error().detail;
  // The node that is the leader when it joins.
  NodeId first;
  ASSERT_TRUE(cluster.wait_until([&] {
    for (const NodeId node : {NodeId{1}, NodeId{2}}) {
      if (cluster.network().has_offered_snapshot(node, NodeId{3})) first = node;
    }
    return first != NodeId{};
  }));
  const NodeId next{3 - first.value};
  const Result<> handed = cluster.hand_over(first, next);
  ASSERT_TRUE(handed) << handed.error().detail;
  ASSERT_TRUE(cluster.wait_until([&] { return cluster.network().has_offered_snapshot(next, NodeId{3}); }));
  cluster.network().hold_snapshots(false);
  // An offer that is forgotten is repeated after two minutes, which is longer than this waits.
  EXPECT_TRUE(cluster.wait_until([&] { return cluster.node(3).status().applied_index > 0; }));
  EXPECT_EQ(names(cluster, 3), std::set<std::string>{"before"});
}

TEST(Cluster, GoesOnWhenEveryNodeLosesADrive) {
  TestCluster cluster(3);
  cluster.begin(3);
  ASSERT_TRUE(create(cluster, 1, "before"));
  for (std::uint32_t node = 1; node <= 3; ++node) cluster.node(node).drive_failed(DriveIndex{0});
  for (std::uint32_t node = 1; node <= 3; ++node) {
    EXPECT_TRUE(cluster.wait_until([&] { return cluster.node(node).status().members.size() == 1; }));
  }
  const Result<Bucket> made = create(cluster, 2, "after");
  ASSERT_TRUE(made) << made.error().detail;
  for (std::uint32_t node = 1; node <= 3; ++node) {
    cluster.node(node).drive_returned(DriveIndex{0}, cluster.drive(node, 0));
    EXPECT_TRUE(cluster.wait_until([&] { return cluster.node(node).status().members.size() == 2; }));
  }
  // The drives that came back have everything: the others may go.
  for (std::uint32_t node = 1; node <= 3; ++node) cluster.node(node).drive_failed(DriveIndex{1});
  ASSERT_TRUE(create(cluster, 3, "last"));
  for (std::uint32_t node = 1; node <= 3; ++node) cluster.stop(node);
  for (std::uint32_t node = 1; node <= 3; ++node) {
    const Result<> started = cluster.start(node);
    ASSERT_TRUE(started) << started.error().detail;
  }
  EXPECT_EQ(names(cluster, 1), (std::set<std::string>{"before", "after", "last"}));
}

TEST(Cluster, DropsWhatADeletedBucketHeldThoughWhoDeletedItIsGone) {
  TestCluster cluster(3);
  cluster.options.sweep_period = std::chrono::milliseconds(500);
  cluster.begin(3);
  const std::uint32_t leading = cluster.leader();
  const std::uint32_t other = leading % 3 + 1;
  const Result<Bucket> bucket = create(cluster, other, "deleted");
  ASSERT_TRUE(bucket) << bucket.error().detail;
  // More than one command drops.
  std::atomic<int> made = 0;
  std::vector<std::thread> writers;
  for (int writer = 0; writer < 8; ++writer) {
    writers.emplace_back([&] {
      for (int i = 0; i < 130; ++i) {
        if (cluster.run(cluster.client(leading).create_upload(bucket->id, {.key = "k"}))) ++made;
      }
    });
  }
  for (std::thread& writer : writers) writer.join();
  ASSERT_GT(made, 1'000);
  // The sweep's next command waits for the response to the first, which is in flight when the node is partitioned.
  cluster.network().disturb(0, std::chrono::milliseconds(50));
  ASSERT_TRUE(cluster.run(cluster.client(other).delete_bucket("deleted")));
  cluster.network().cut_off(NodeId{other}, 3);
  cluster.network().disturb(0, std::chrono::milliseconds(0));
  EXPECT_TRUE(cluster.wait_until([&] {
    const Result<UploadPage> left = cluster.run(cluster.client(leading).list_uploads({.bucket = bucket->id}));
    return left && left->uploads.empty();
  }));
}

TEST(Cluster, HandsLeadershipOverWithoutALostWrite) {
  TestCluster cluster(3);
  cluster.options.election_ticks = 50;  // Raft aborts a leadership transfer after this long.
  cluster.begin(3);
  const std::uint32_t first = cluster.leader();
  const std::uint32_t next = first % 3 + 1;
  const Result<> handed = cluster.run(cluster.node(first).transfer_leadership(NodeId{next}));
  ASSERT_TRUE(handed) << handed.error().detail;
  EXPECT_TRUE(cluster.wait_until([&] { return cluster.leader() == next; }));
  EXPECT_TRUE(create(cluster, first, "after"));
}

TEST(Cluster, HandsLeadershipOverWhenNobodyWasHeardOfSinceTheLastCount) {
  TestCluster cluster(3);
  cluster.options.election_ticks = 50;  // As above.
  cluster.begin(3);
  Node& leading = cluster.node(cluster.leader());
  // Raft counts the others once in an election's time, and forgets them until they answer again.
  ASSERT_TRUE(
      cluster.wait_until([&] { return std::ranges::count_if(leading.members(), &Node::Member::recently_heard) == 1; }));
  const Result<> handed = cluster.run(leading.transfer_leadership({}));
  EXPECT_TRUE(handed) << handed.error().detail;
}

TEST(Cluster, HasNoLeaderForThoseWithoutAVoteEitherOnceAllVotersAreGone) {
  TestCluster cluster(3);
  cluster.options.voters_max = 1;
  cluster.begin(3);
  std::uint32_t voter = 0, other = 0;
  const auto demote = [&](std::uint32_t node) {
    return cluster.run(cluster.node(voter).change_members(Node::MemberChange::make_learner, NodeId{node})).has_value();
  };
  // A leader steps down if the followers' drives are slow.
  ASSERT_TRUE(cluster.wait_until([&] {
    voter = cluster.leader();
    other = voter % 3 + 1;
    return demote(other) && demote(other % 3 + 1);
  }));
  ASSERT_TRUE(cluster.wait_until([&] { return cluster.node(other).leader() == NodeId{voter}; }));
  cluster.stop(voter);
  EXPECT_TRUE(cluster.wait_until([&] { return cluster.node(other).leader() == NodeId{}; }));
}

TEST(Cluster, ReplacesAVoterThatStaysAwayAndTakesItBackAsAFollower) {
  TestCluster cluster(4);
  cluster.options.voter_lost_after = std::chrono::seconds(3);  // A live node may seem silent for a second.
  cluster.begin(3);
  ASSERT_TRUE(cluster.join(4));
  ASSERT_TRUE(create(cluster, 4, "before"));
  const std::uint32_t away = cluster.leader();
  const std::uint32_t stays = away % 3 + 1;
  const auto voters = [&cluster, stays] {
    std::set<std::uint32_t> found;
    for (const Node::Member& member : cluster.node(stays).members()) {
      if (member.voter) found.insert(member.node.value);
    }
    return found;
  };
  const std::set<std::uint32_t> others{stays, stays % 3 + 1, 4};
  ASSERT_NE(voters(), others);
  cluster.stop(away);
  ASSERT_TRUE(create(cluster, stays, "meanwhile"));
  ASSERT_TRUE(cluster.wait_until([&] { return voters() == others; }));
  ASSERT_TRUE(create(cluster, stays, "after"));

  ASSERT_TRUE(cluster.start(away));
  EXPECT_EQ(names(cluster, away), (std::set<std::string>{"before", "meanwhile", "after"}));
  EXPECT_EQ(voters(), others);
  // One of the first three voters is left then, and the new one: most of those that vote now.
  for (const std::uint32_t node : {away, stays}) cluster.stop(node);
  const Result<Bucket> made = create(cluster, 4, "last");
  EXPECT_TRUE(made) << made.error().detail;
}

TEST(Cluster, ChangesItsMembersWhenAsked) {
  TestCluster cluster(3);
  cluster.options.voters_max = 2;
  cluster.begin(3);
  const std::uint32_t leading = cluster.leader();
  const NodeId other{leading % 3 + 1};
  const Result<> changed = cluster.run(cluster.node(leading).change_members(Node::MemberChange::make_learner, other));
  ASSERT_TRUE(changed) << changed.error().detail;
  EXPECT_EQ(cluster.voters(), 2u);
  ASSERT_TRUE(cluster.run(cluster.node(leading).change_members(Node::MemberChange::remove, other)));
  EXPECT_EQ(cluster.node(leading).members().size(), 2u);
  EXPECT_EQ(cluster.run(cluster.node(leading).change_members(Node::MemberChange::make_voter, other)).code(),
            Errc::not_found);
}

std::uint64_t test_seed() {
  const char* given = std::getenv("FIRN_SEED");
  return given != nullptr ? std::strtoull(given, nullptr, 10) : std::random_device{}();
}

/// One client's results. Its names are unique, so a name that is taken means that its proposal was applied twice.
struct Writer {
  std::set<std::string> acknowledged, unknown;
  std::vector<std::string> twice;

  void write(TestCluster& cluster, std::uint32_t node, std::atomic<bool>& stop) {
    for (int i = 0; !stop; ++i) {
      const std::string name = "n" + std::to_string(node) + "-" + std::to_string(i);
      const Result<Bucket> made = create(cluster, node, name);
      if (made) {
        acknowledged.insert(name);
      } else if (made.code() == Errc::ambiguous) {
        unknown.insert(name);
      } else if (made.code() == Errc::bucket_already_owned_by_you) {
        twice.push_back(name);
      }
    }
  }
};

/// Clients write while the network fails in all ways, and leaders change.
void trouble(std::uint16_t groups) {
  const std::uint64_t seed = test_seed();
  SCOPED_TRACE("FIRN_SEED=" + std::to_string(seed));
  std::mt19937_64 random(seed);
  TestCluster cluster(3, seed);
  cluster.options.groups = groups;
  cluster.options.entries_kept = 50;
  cluster.begin(3);
  cluster.network().disturb(20, std::chrono::milliseconds(10));
  std::atomic<bool> stop{false};
  std::vector<Writer> writers(3);
  std::vector<std::thread> threads;
  for (std::uint32_t node = 1; node <= 3; ++node) {
    threads.emplace_back([&, node] { writers[node - 1].write(cluster, node, stop); });
  }
  for (int round = 0; round < 8; ++round) {
    const NodeId node{static_cast<std::uint32_t>(1 + random() % 3)};
    switch (random() % 3) {
      case 0:
        cluster.network().cut_off(node, 3);
        break;
      case 1:
        cluster.network().cut(node, NodeId{node.value % 3 + 1});
        break;
      default:
        (void)cluster.run(cluster.node(node.value).transfer_leadership({}));
    }
    std::this_thread::sleep_for(std::chrono::milliseconds(300 + random() % 900));
    cluster.network().heal();
    std::this_thread::sleep_for(std::chrono::milliseconds(random() % 600));
  }
  stop = true;
  for (std::thread& thread : threads) thread.join();
  cluster.network().disturb(0, std::chrono::milliseconds(0));

  const std::set<std::string> found = names(cluster, 1);
  EXPECT_EQ(names(cluster, 2), found);
  EXPECT_EQ(names(cluster, 3), found);
  std::size_t acknowledged = 0;
  for (const Writer& writer : writers) {
    EXPECT_TRUE(writer.twice.empty()) << writer.twice.front();
    for (const std::string& name : writer.acknowledged) EXPECT_TRUE(found.contains(name)) << name;
    acknowledged += writer.acknowledged.size();
  }
  EXPECT_GT(acknowledged, 20u);
  std::printf("seed %llu: %zu acknowledged\n", static_cast<unsigned long long>(seed), acknowledged);
}

TEST(Cluster, LosesNothingAndAppliesNothingTwiceWhateverTheNetworkDoes) { trouble(1); }

TEST(Cluster, OfSeveralGroupsLosesNothingAndAppliesNothingTwiceEither) { trouble(3); }

}  // namespace
}  // namespace firn::metadata
