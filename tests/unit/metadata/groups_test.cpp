#include <gtest/gtest.h>

#include <algorithm>
#include <set>
#include <thread>
#include <vector>

#include "firn/metadata/replay.h"
#include "firn/metadata/retired_buckets.h"
#include "groups/group_backup.h"
#include "machine.h"
#include "sites/commands.h"
#include "test_cluster.h"

/// A cluster whose buckets are divided among two metadata groups.
namespace firn::metadata {
namespace {

constexpr GroupId kFirst{0}, kSecond{1};

struct Groups : ::testing::Test {
  TestCluster cluster{3};
  std::vector<Bucket> buckets;  ///< One of each group, once there are some.

  Groups() { cluster.options.groups = 2; }

  void begin() {
    cluster.begin(3);
    const Result<> mapped = cluster.run(client(1).put_cluster_map(six_drives(1, 1)));
    ASSERT_TRUE(mapped) << mapped.error().detail;
    for (const std::string name : {"a", "b"}) {
      const Result<Bucket> made = cluster.run(client(1).create_bucket(name, ""));
      ASSERT_TRUE(made) << made.error().detail;
      buckets.push_back(*made);
    }
    ASSERT_EQ(group_of(buckets[0].id), kFirst);
    ASSERT_EQ(group_of(buckets[1].id), kSecond);
  }
  Client& client(std::uint32_t node) { return cluster.client(node); }
  Client& alone(std::uint32_t node, GroupId group) { return cluster.node(node).groups().at(group.value)->client(); }

  /// An object of one extent in the bucket, under a lease of its group.
  ExtentId put(const Bucket& bucket, const std::string& key, std::uint32_t epoch = 1, std::uint32_t missing = 0) {
    const auto lease = cluster.run(client(1).group(group_of(bucket.id)).register_gateway(gateway(1)));
    EXPECT_TRUE(lease);
    const ExtentId extent{*lease, 1};
    PutObject object = put_extent(bucket.id, key, extent, 100'000);
    object.body = extent_body(extent, 100'000, epoch, missing);
    const Result<Committed> done = cluster.run(client(2).put_object(std::move(object)));
    EXPECT_TRUE(done) << (done ? "" : done.error().detail);
    return extent;
  }
  std::set<std::string> names(std::uint32_t node) {
    std::set<std::string> all;
    const auto listed = cluster.run(client(node).list_buckets("", "", 100));
    EXPECT_TRUE(listed);
    if (listed) {
      for (const Bucket& bucket : *listed) all.insert(bucket.name);
    }
    return all;
  }
  Node::ClusterOptions options_of(std::uint32_t node) {
    Node::ClusterOptions options = cluster.options;
    options.node = NodeId{node};
    for (std::uint16_t i = 0; i < 2; ++i) {
      std::filesystem::create_directories(cluster.drive(node, i));
      options.local.drives.push_back({DriveIndex{i}, cluster.drive(node, i)});
    }
    return options;
  }
  void restart_all() {
    for (std::uint32_t node = 1; node <= 3; ++node) cluster.stop(node);
    for (std::uint32_t node = 1; node <= 3; ++node) {
      const Result<> started = cluster.start(node);
      ASSERT_TRUE(started) << started.error().detail;
    }
  }
};

TEST_F(Groups, KeepObjectsOfTheirBucketsOverRestarts) {
  begin();
  for (const Bucket& bucket : buckets) {
    ASSERT_TRUE(cluster.run(client(1).put_object(put_inline(bucket.id, "key", "of " + bucket.name))));
  }
  restart_all();
  for (std::uint32_t node = 1; node <= 3; ++node) {
    EXPECT_EQ(names(node), (std::set<std::string>{"a", "b"}));
    for (const Bucket& bucket : buckets) {
      const Result<Bucket> found = cluster.run(client(node).find_bucket(bucket.name));
      ASSERT_TRUE(found) << found.error().detail;
      EXPECT_EQ(found->id, bucket.id);
      EXPECT_TRUE(cluster.run(client(node).find_object(bucket.id, "key", true)));
      EXPECT_EQ(cluster.run(client(node).usage(bucket.id)).value().objects, 1u);
    }
    EXPECT_TRUE(cluster.run(alone(node, kSecond).find_object(buckets[1].id, "key", false)));
    EXPECT_EQ(cluster.run(alone(node, kFirst).find_object(buckets[1].id, "key", false)).code(), Errc::no_such_key);
  }
}

TEST_F(Groups, MakeABucketOfANameOnceWhoeverAsks) {
  begin();
  for (int round = 0; round < 10; ++round) {
    const std::string name = "round-" + std::to_string(round);
    std::atomic<int> made = 0, owned = 0;
    std::vector<std::thread> creators;
    for (std::uint32_t node = 1; node <= 3; ++node) {
      creators.emplace_back([&, node] {
        const Result<Bucket> created = cluster.run(client(node).create_bucket(name, ""));
        made += created ? 1 : 0;
        owned += created.code() == Errc::bucket_already_owned_by_you ? 1 : 0;
      });
    }
    for (std::thread& creator : creators) creator.join();
    EXPECT_EQ(made, 1) << name;
    EXPECT_EQ(owned, 2) << name;
    EXPECT_TRUE(cluster.run(client(2).find_bucket(name)));
  }
}

TEST_F(Groups, DeleteABucketWhereItIsAndThenItsName) {
  begin();
  ASSERT_TRUE(cluster.run(client(1).put_object(put_inline(buckets[1].id, "key", "body"))));
  EXPECT_EQ(cluster.run(client(2).delete_bucket("b")).code(), Errc::bucket_not_empty);
  const std::vector<DeleteObject> keys(1, {.key = "key", .conditions = {}});
  ASSERT_TRUE(cluster.run(client(1).delete_objects(buckets[1].id, keys)));
  ASSERT_TRUE(cluster.run(client(2).delete_bucket("b")));
  EXPECT_EQ(cluster.run(client(3).find_bucket("b")).code(), Errc::no_such_bucket);
  EXPECT_EQ(cluster.run(client(3).delete_bucket("b")).code(), Errc::no_such_bucket);
  EXPECT_EQ(cluster.run(client(1).put_object(put_inline(buckets[1].id, "late", "body"))).code(), Errc::no_such_bucket);
  EXPECT_EQ(cluster.run(alone(1, kFirst).find_bucket("b")).code(), Errc::no_such_bucket) << "the name went too";
}

/// As a crash between the two steps of a deletion leaves it.
TEST_F(Groups, SeeNoBucketInANameAloneAndLetItBeMadeAgain) {
  begin();
  ASSERT_TRUE(cluster.run(alone(1, kSecond).delete_bucket("b")));
  for (std::uint32_t node = 1; node <= 3; ++node) {
    EXPECT_EQ(cluster.run(alone(node, kSecond).find_bucket("b")).code(), Errc::no_such_bucket);  // It knows by now.
    EXPECT_EQ(cluster.run(client(node).find_bucket("b")).code(), Errc::no_such_bucket);
    EXPECT_EQ(names(node), (std::set<std::string>{"a"}));
  }
  EXPECT_EQ(cluster.run(client(2).delete_bucket("b")).code(), Errc::no_such_bucket);
  const Result<Bucket> again = cluster.run(client(3).create_bucket("b", "eu"));
  ASSERT_TRUE(again) << again.error().detail;
  EXPECT_EQ(cluster.run(client(1).find_bucket("b")).value().location, "eu");
  EXPECT_GT(again->id, buckets[1].id);
  EXPECT_EQ(cluster.run(client(1).find_bucket("b")).value().id, again->id);
  EXPECT_TRUE(cluster.run(client(1).put_object(put_inline(again->id, "key", "body"))));
}

TEST_F(Groups, FindAShadowWhoseSwapWasInterruptedBeforeGroupZeroLearnedOfIt) {
  begin();
  ASSERT_TRUE(cluster.run(cluster.node(1).raise_level()));
  const SyncStart start{.uuid = gateway(9), .terms = {{.number = 1, .writer = {.id = gateway(2)}}}, .position = {1, 7}};
  ASSERT_TRUE(cluster.run(client(1).create_bucket("c", "")));
  const BucketId replica = cluster.run(create_replica(client(1), "lake", gateway(1), start)).value().binding.bucket;
  ASSERT_EQ(group_of(replica), kSecond);
  const BucketId shadow = cluster.run(create_shadow(client(1), replica, start, {})).value().binding.bucket;
  EXPECT_EQ(names(2), (std::set<std::string>{"a", "b", "c", "lake"}));
  ASSERT_TRUE(cluster.run(client(1).execute(SyncSettings{.bucket = shadow, .position = start.position})));
  ASSERT_TRUE(cluster.run(client(1).execute(FinishSync{.bucket = shadow, .position = start.position})));
  ASSERT_TRUE(cluster.run(client(1).execute(SwapShadow{shadow})));
  restart_all();
  for (std::uint32_t node = 1; node <= 3; ++node) {
    const Result<Bucket> found = cluster.run(client(node).find_bucket("lake"));
    ASSERT_TRUE(found);
    EXPECT_EQ(found->id, shadow);
    EXPECT_EQ(found->access, BucketAccess::read_only);
  }
  const Retirement retired = cluster.run(client(2).read(ListRetirements{group_scope(kSecond)})).value().rows.at(0);
  EXPECT_EQ(cluster.run(alone(3, kFirst).find_bucket("lake")).value().id, retired.bucket);
  ASSERT_TRUE(cluster.run(release_name(client(2), retired)));
  EXPECT_EQ(cluster.run(alone(3, kFirst).find_bucket("lake")).value().id, shadow);
}

TEST_F(Groups, ListBucketsPageByPageWithoutThoseThatAreNamesAlone) {
  begin();
  for (const std::string name : {"c", "d", "e", "f"}) ASSERT_TRUE(cluster.run(client(1).create_bucket(name, "")));
  ASSERT_TRUE(cluster.run(alone(1, kSecond).delete_bucket("d")));
  ASSERT_EQ(cluster.run(alone(2, kSecond).find_bucket("d")).code(), Errc::no_such_bucket);  // It knows by now.
  const auto page = cluster.run(client(2).list_buckets("a", "", 3)).value();
  ASSERT_EQ(page.size(), 3u) << "a shorter page says that there are no more";
  EXPECT_EQ(page.back().name, "e");
}

TEST_F(Groups, GiveLeasesOfTheirOwnAndTakeOnlyExtentsUnderThem) {
  begin();
  const ExtentId first = put(buckets[0], "key"), second = put(buckets[1], "key");
  EXPECT_EQ(group_of(first), kFirst);
  EXPECT_EQ(group_of(second), kSecond);
  PutObject crossed = put_extent(buckets[1].id, "crossed", {first.lease, 7}, 100'000);
  EXPECT_EQ(cluster.run(client(1).put_object(std::move(crossed))).code(), Errc::stale_lease);
}

TEST_F(Groups, AnswerTogetherAboutExtents) {
  begin();
  const ExtentId first = put(buckets[0], "key", 1, 0b1), second = put(buckets[1], "key", 1, 0b10);
  EXPECT_EQ(cluster.run(client(2).count_below_full_redundancy()).value(), 2u);
  const auto all = cluster.run(client(2).list_extents(SetId{1}, {}, 10)).value();
  ASSERT_EQ(all.size(), 2u);
  EXPECT_EQ(all[0].extent, first);
  EXPECT_EQ(all[1].extent, second);
  EXPECT_EQ(cluster.run(client(2).list_extents(SetId{1}, {}, 1)).value().size(), 1u);
  EXPECT_EQ(cluster.run(client(2).list_degraded(first, 10)).value().front().extent, second);
  const std::vector<GoodShards> good{{first, SetEpoch{1}, 0b1}, {second, SetEpoch{1}, 0b10}};
  ASSERT_TRUE(cluster.run(client(3).mark_good(good)));
  EXPECT_EQ(cluster.run(client(2).count_below_full_redundancy()).value(), 0u);
}

TEST_F(Groups, HaveAFreeQueueEach) {
  begin();
  const std::vector<ExtentId> extents{put(buckets[0], "key"), put(buckets[1], "key")};
  const std::vector<DeleteObject> keys(1, {.key = "key", .conditions = {}});
  for (const Bucket& bucket : buckets) {
    ASSERT_TRUE(cluster.run(client(1).delete_objects(bucket.id, keys)));
  }
  EXPECT_EQ(cluster.run(client(1).needed(extents)).value(), (std::vector<bool>{true, true}));
  for (const GroupId group : {kFirst, kSecond}) {
    Client& own = client(1).group(group);
    const auto freed = cluster.run(own.list_freed(0, 10)).value();
    ASSERT_EQ(freed.size(), 1u);
    EXPECT_EQ(freed[0].extent, extents[group.value]);
    const std::vector<std::uint64_t> sequences{freed[0].sequence};
    EXPECT_EQ(cluster.run(own.drop_freed(sequences, 7)).code(), Errc::conditional_request_conflict);
    ASSERT_TRUE(cluster.run(own.drop_freed(sequences, 1)));
    EXPECT_TRUE(cluster.run(client(2).group(group).list_freed(0, 10)).value().empty());
  }
  // Their leases are open still.
  for (const GroupId group : {kFirst, kSecond}) {
    ASSERT_TRUE(cluster.run(client(1).group(group).register_gateway(gateway(1))));
  }
  EXPECT_EQ(cluster.run(client(1).needed(extents)).value(), (std::vector<bool>{false, false}));
}

/// As a leader leaves it that ends between the groups.
TEST_F(Groups, AreBroughtToTheMapByWhoeverReadsIt) {
  begin();
  ASSERT_TRUE(cluster.run(alone(1, kFirst).put_cluster_map(six_drives(2, 2))));
  EXPECT_EQ(cluster.run(alone(2, kSecond).cluster_map()).value().version, 1u);
  EXPECT_FALSE(cluster.node(1).map_is_everywhere());
  EXPECT_EQ(cluster.run(client(3).cluster_map()).value().version, 2u);
  EXPECT_EQ(cluster.run(alone(2, kSecond).cluster_map()).value().version, 2u);
  EXPECT_TRUE(cluster.wait_until([&] { return cluster.node(1).map_is_everywhere(); }));
}

TEST_F(Groups, AreNeverMoreThanOneMapBehind) {
  begin();
  ASSERT_TRUE(cluster.run(alone(1, kFirst).put_cluster_map(six_drives(2, 2))));
  ASSERT_TRUE(cluster.run(client(1).put_cluster_map(six_drives(3, 3))));
  EXPECT_EQ(cluster.run(alone(2, kSecond).cluster_map()).value().version, 3u);
  EXPECT_EQ(cluster.run(client(2).put_cluster_map(six_drives(3, 3))).code(), Errc::conditional_request_conflict);
}

TEST_F(Groups, GoWithAllTheyHaveToANodeThatComesBackWithNothing) {
  cluster.options.entries_kept = 10;
  begin();
  for (int i = 0; i < 100; ++i) {
    for (const Bucket& bucket : buckets) {
      ASSERT_TRUE(cluster.run(client(1).put_object(put_inline(bucket.id, "key-" + std::to_string(i), "body"))));
    }
  }
  cluster.wipe(3);
  const Result<> joined = cluster.join(3);
  ASSERT_TRUE(joined) << joined.error().detail;
  for (const Bucket& bucket : buckets) {
    EXPECT_EQ(cluster.run(client(3).usage(bucket.id)).value().objects, 100u);
  }
  const Result<Node::VerifyReport> verified = cluster.run(cluster.node(3).verify());
  ASSERT_TRUE(verified) << verified.error().detail;
  EXPECT_EQ(verified->problems, 0u) << verified->details.front();
  EXPECT_EQ(verified->objects, 200u);
}

TEST_F(Groups, GoOnWithoutTheNodeThatLedOneOfThem) {
  begin();
  Node& leading = *cluster.node(1).groups()[1];
  ASSERT_TRUE(cluster.wait_until([&] { return leading.leader().value != 0; }));
  const std::uint32_t away = leading.leader().value;
  cluster.stop(away);
  const std::uint32_t left = away % 3 + 1;
  for (const Bucket& bucket : buckets) {
    const auto done = cluster.run(client(left).put_object(put_inline(bucket.id, "key", "body")));
    EXPECT_TRUE(done) << done.error().detail;
  }
}

TEST_F(Groups, AreAsManyAsWhenTheClusterBegan) {
  begin();
  cluster.stop(3);
  for (const std::uint16_t others : {1, 3}) {
    cluster.options.groups = others;
    const Result<> started = cluster.start(3);
    ASSERT_FALSE(started);
    EXPECT_EQ(started.code(), Errc::invalid_argument);
    EXPECT_NE(started.error().message.find("has 2 metadata groups"), std::string::npos) << started.error().message;
  }
  cluster.options.groups = 2;
  EXPECT_TRUE(cluster.start(3));
}

TEST_F(Groups, AreBackedUpAndRestoredTogether) {
  begin();
  for (const Bucket& bucket : buckets) {
    ASSERT_TRUE(cluster.run(client(1).put_object(put_inline(bucket.id, "key", "of " + bucket.name))));
  }
  const LeaseId lost = put(buckets[1], "extent").lease;
  const std::filesystem::path file = cluster.drive(0, 0);  // Belongs to no node.
  std::filesystem::create_directories(file.parent_path());
  const Result<> saved = cluster.run(cluster.node(2).backup(file));
  ASSERT_TRUE(saved) << saved.error().detail;
  for (std::uint32_t node = 1; node <= 3; ++node) cluster.wipe(node);
  LeaseId before = lost;
  for (int times = 0; times < 2; ++times) {
    cluster.wipe(1);
    const Result<> restored = Node::restore_cluster(cluster.runtime(), options_of(1), file);
    ASSERT_TRUE(restored) << restored.error().detail;
    EXPECT_EQ(Node::restore_cluster(cluster.runtime(), options_of(1), file).code(), Errc::already_exists);
    ASSERT_TRUE(cluster.start(1));
    const auto lease = cluster.run(client(1).group(kSecond).register_gateway(gateway(1)));
    ASSERT_TRUE(lease) << lease.error().detail;
    EXPECT_GT(*lease, before) << "one backup, restored again, gives out nothing again";
    before = *lease;
  }
  for (std::uint32_t node = 2; node <= 3; ++node) ASSERT_TRUE(cluster.join(node));
  EXPECT_EQ(names(3), (std::set<std::string>{"a", "b"}));
  for (const Bucket& bucket : buckets) EXPECT_TRUE(cluster.run(client(3).find_object(bucket.id, "key", true)));
  EXPECT_TRUE(cluster.node(1).map_is_everywhere());
  ASSERT_TRUE(cluster.run(client(2).create_bucket("c", "")));
  ASSERT_TRUE(cluster.run(client(2).create_bucket("d", "")));
}

TEST_F(Groups, AreNotTakenBackByNodesThatMissedTheRestore) {
  begin();
  const std::filesystem::path file = cluster.drive(0, 0);  // Belongs to no node.
  std::filesystem::create_directories(file.parent_path());
  ASSERT_TRUE(cluster.run(cluster.node(1).backup(file)));
  ASSERT_TRUE(cluster.run(client(1).create_bucket("later", "")));
  for (std::uint32_t node = 1; node <= 3; ++node) cluster.stop(node);
  cluster.wipe(1);
  const Result<> restored = Node::restore_cluster(cluster.runtime(), options_of(1), file);
  ASSERT_TRUE(restored) << restored.error().detail;
  for (std::uint32_t node = 1; node <= 3; ++node) ASSERT_TRUE(cluster.start(node));
  for (std::uint32_t node = 2; node <= 3; ++node) {
    for (Node* const group : cluster.node(node).groups()) {
      EXPECT_TRUE(cluster.wait_until([&] { return group->status().failed; })) << "node " << node;
    }
  }
  EXPECT_EQ(names(1), (std::set<std::string>{"a", "b"}));
  EXPECT_TRUE(cluster.run(client(1).create_bucket("after", "")));
}

TEST_F(Groups, AreRestoredWithoutARootCredential) {
  cluster.options.groups = 1;
  cluster.begin(1);
  ASSERT_TRUE(cluster.run(client(1).put_cluster_map(six_drives(1, 1))));
  ASSERT_TRUE(cluster.run(client(1).put_config(std::string(kRootEntry), "user and password")));
  ASSERT_TRUE(cluster.run(client(1).put_config("other", "kept")));
  const std::filesystem::path file = cluster.drive(0, 0);  // Belongs to no node.
  std::filesystem::create_directories(file.parent_path());
  ASSERT_TRUE(cluster.run(cluster.node(1).backup(file)));
  cluster.wipe(1);
  const Result<> restored = Node::restore_cluster(cluster.runtime(), options_of(1), file);
  ASSERT_TRUE(restored) << restored.error().detail;
  ASSERT_TRUE(cluster.start(1));
  EXPECT_EQ(cluster.run(client(1).find_config(kRootEntry)).code(), Errc::not_found);
  EXPECT_EQ(cluster.run(client(1).find_config("other")).value_or(""), "kept");
}

TEST_F(Groups, ComeToWhatHadOneWhenItIsRestored) {
  cluster.options.groups = 1;
  cluster.begin(1);
  ASSERT_TRUE(cluster.run(client(1).put_cluster_map(six_drives(1, 1))));
  for (const std::string name : {"a", "b"}) {
    buckets.push_back(cluster.run(client(1).create_bucket(name, "")).value());
    ASSERT_TRUE(cluster.run(client(1).put_object(put_inline(buckets.back().id, "key", "of " + name))));
  }
  const std::filesystem::path file = cluster.drive(0, 0);  // Belongs to no node.
  std::filesystem::create_directories(file.parent_path());
  ASSERT_TRUE(cluster.run(cluster.node(1).backup(file)));
  cluster.wipe(1);
  cluster.options.groups = 3;
  const Result<> restored = Node::restore_cluster(cluster.runtime(), options_of(1), file);
  ASSERT_TRUE(restored) << restored.error().detail;
  const Result<> started = cluster.start(1);
  ASSERT_TRUE(started) << started.error().message << started.error().detail;
  EXPECT_TRUE(cluster.node(1).map_is_everywhere());
  for (const Bucket& bucket : buckets) EXPECT_TRUE(cluster.run(client(1).find_object(bucket.id, "key", true)));
  for (const GroupId next : {GroupId{1}, GroupId{2}, GroupId{1}, GroupId{2}, GroupId{0}}) {
    const auto made = cluster.run(client(1).create_bucket("new-" + std::to_string(buckets.size()), ""));
    ASSERT_TRUE(made) << made.error().detail;
    EXPECT_EQ(group_of(made->id), next) << "the group with the fewest";
    buckets.push_back(*made);
  }
  EXPECT_EQ(group_of(cluster.run(client(1).group(kSecond).register_gateway(gateway(1))).value()), kSecond);
  MapRecord map = cluster.run(client(1).cluster_map()).value();
  ++map.version;
  EXPECT_TRUE(cluster.run(client(1).put_cluster_map(map)));
}

TEST_F(Groups, AreOneStateOnlyIfAllHaveTheMapAndEveryBucketItsName) {
  Machine first, second;
  const std::vector<const Reader*> both{&first.state, &second.state};
  ASSERT_TRUE(first.apply(PutClusterMap{six_drives(1, 1)}));
  EXPECT_FALSE(fit_together(both).value());
  ASSERT_TRUE(second.apply(PutClusterMap{six_drives(1, 1)}));
  EXPECT_TRUE(fit_together(both).value());
  const Bucket assigned = first.apply_for<Bucket>(AssignBucket{"a", "", kSecond, {}}).value();
  EXPECT_TRUE(fit_together(both).value()) << "a name alone is nothing";
  ASSERT_TRUE(second.apply(CreateBucket{"a", "", assigned.id}));
  EXPECT_TRUE(fit_together(both).value());
  ASSERT_TRUE(first.apply(ForgetBucket{"a", assigned.id}));
  EXPECT_FALSE(fit_together(both).value());
}

TEST(OneGroup, CantBecomeSeveral) {
  TestCluster cluster(3);
  cluster.begin(3);
  cluster.stop(2);
  cluster.options.groups = 2;
  const Result<> started = cluster.start(2);
  ASSERT_FALSE(started);
  EXPECT_NE(started.error().message.find("has 1 metadata group;"), std::string::npos) << started.error().message;
  EXPECT_FALSE(std::filesystem::exists(cluster.drive(2, 0) / "meta" / "group-1"));
}

}  // namespace
}  // namespace firn::metadata
