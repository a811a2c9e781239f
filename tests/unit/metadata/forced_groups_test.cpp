#include <gtest/gtest.h>

#include <algorithm>
#include <filesystem>

#include "files/crash_point.h"
#include "machine.h"
#include "test_cluster.h"

/// The last node of a cluster with two metadata groups, which came to an end at different moments.
namespace firn::metadata {
namespace {

namespace fs = std::filesystem;

constexpr std::uint32_t kSurvivor = 3;
constexpr std::uint16_t kDrives = 2;

class ForcedGroups : public testing::Test {
 protected:
  ForcedGroups() : cluster_(3) {
    cluster_.options.groups = 2;
    cluster_.begin(3);
    put_map(1);
    make_bucket("a");
    make_bucket("b");
  }
  ~ForcedGroups() override { crash_hook.store(nullptr); }

  Client& client(std::uint32_t node) { return cluster_.client(node); }
  Client& survivor() { return client(kSurvivor); }

  void make_bucket(const std::string& name) {
    const auto made = cluster_.run(client(1).create_bucket(name, ""));
    ASSERT_TRUE(made) << made.error().detail;
    ASSERT_TRUE(cluster_.run(client(1).put_object(put_inline(made->id, "key", "of " + name))));
  }
  void put_map(std::uint64_t version) {
    const Result<> put =
        cluster_.run(client(1).put_cluster_map(six_drives(version, static_cast<std::uint32_t>(version))));
    ASSERT_TRUE(put) << put.error().detail;
  }
  bool has(const std::string& bucket) {
    const auto found = cluster_.run(survivor().find_bucket(bucket));
    return found && cluster_.run(survivor().find_object(found->id, "key", true));
  }

  fs::path kept(std::uint16_t drive) { return cluster_.drive(0, drive); }  // Belongs to no node.
  void stop_survivor() {
    for (const GroupId group : {GroupId{0}, GroupId{1}}) {  // Includes all acknowledged writes.
      EXPECT_TRUE(cluster_.run(cluster_.node(kSurvivor).groups().at(group.value)->client().list_buckets("", "", 1)));
    }
    cluster_.stop(kSurvivor);
  }
  void keep_this_moment() {
    stop_survivor();
    for (std::uint16_t i = 0; i < kDrives; ++i) {
      fs::create_directories(kept(i));
      fs::copy(cluster_.drive(kSurvivor, i) / "meta", kept(i) / "meta", fs::copy_options::recursive);
    }
    ASSERT_TRUE(cluster_.start(kSurvivor));
  }
  /// One group of the survivor never got beyond the moment that was kept.
  void lose_what_came_after(GroupId group) {
    stop_survivor();
    for (std::uint16_t i = 0; i < kDrives; ++i) {
      const fs::path now = cluster_.drive(kSurvivor, i) / "meta", then = kept(i) / "meta";
      const bool first = group.value == 0;
      fs::remove_all((first ? then : now) / "group-1");
      fs::rename((first ? now : then) / "group-1", (first ? then : now) / "group-1");
      if (!first) continue;
      fs::remove_all(now);  // All but the other group's folder is group 0's.
      fs::rename(then, now);
    }
    cluster_.wipe(1);
    cluster_.wipe(2);
  }

  Result<Node::ForcedMembership> force(bool accept_loss = true) {
    Node::Options options = cluster_.options.local;
    for (std::uint16_t i = 0; i < kDrives; ++i) options.drives.push_back({DriveIndex{i}, cluster_.drive(kSurvivor, i)});
    return Node::force_membership(cluster_.runtime(), options, accept_loss);
  }
  void force_and_start() {
    const auto forced = force();
    ASSERT_TRUE(forced) << forced.error().detail;
    const Result<> started = cluster_.start(kSurvivor);
    ASSERT_TRUE(started) << started.error().detail;
  }
  /// All groups take changes, under one map.
  void expect_goes_on() {
    const auto map = cluster_.run(survivor().cluster_map());
    ASSERT_TRUE(map) << map.error().detail;
    EXPECT_TRUE(cluster_.node(kSurvivor).map_is_everywhere());
    MapRecord next = *map;
    ++next.version;
    EXPECT_TRUE(cluster_.run(survivor().put_cluster_map(next)));
    for (const std::string name : {"new-1", "new-2"}) EXPECT_TRUE(cluster_.run(survivor().create_bucket(name, "")));
    const auto verified = cluster_.run(cluster_.node(kSurvivor).verify());
    ASSERT_TRUE(verified);
    EXPECT_EQ(verified->problems, 0u) << verified->details.front();
  }

  TestCluster cluster_;
};

TEST_F(ForcedGroups, TellHowFarEachGoesAndChangeNothingUnasked) {
  stop_survivor();
  const auto found = force(false);
  ASSERT_TRUE(found) << found.error().detail;
  EXPECT_EQ(found->node, NodeId{kSurvivor});
  ASSERT_EQ(found->groups.size(), 2u);
  for (const auto& group : found->groups) {
    EXPECT_EQ(group.voters.size(), 3u);
    EXPECT_GT(group.last, 1u);
  }
  ASSERT_TRUE(cluster_.start(kSurvivor));
  EXPECT_TRUE(has("a") && has("b"));
}

TEST_F(ForcedGroups, GoOnWhereOneHasLostABucketAndAMapThatGroup0Knows) {
  keep_this_moment();
  put_map(2);
  put_map(3);
  make_bucket("c");
  make_bucket("d");
  lose_what_came_after(GroupId{1});
  force_and_start();
  EXPECT_TRUE(has("a") && has("b") && has("c"));
  EXPECT_EQ(cluster_.run(survivor().find_bucket("d")).code(), Errc::no_such_bucket) << "a name alone is nothing";
  EXPECT_TRUE(cluster_.run(survivor().create_bucket("d", "")));
  expect_goes_on();
}

TEST_F(ForcedGroups, GoOnWhereGroup0HasLostTheNameOfABucketAndAMap) {
  keep_this_moment();
  put_map(2);
  put_map(3);
  make_bucket("c");
  make_bucket("d");
  lose_what_came_after(GroupId{0});
  force_and_start();
  EXPECT_TRUE(has("a") && has("b") && has("d"));
  EXPECT_FALSE(has("c")) << "it was group 0's own";
  expect_goes_on();
}

/// At every crash point, the partial state prevents a start, and a rerun completes.
TEST_F(ForcedGroups, AreForcedToTheEndWhenThatWasCutShort) {
  keep_this_moment();
  make_bucket("c");
  make_bucket("d");
  lose_what_came_after(GroupId{0});
  struct CutShort {};
  int at = 0, passed = 0;
  const CrashHook hook = [&](const char* point) {
    if (std::string_view(point).starts_with("forcing") && passed++ == at) throw CutShort();
  };
  for (bool cut = true; cut; ++at) {
    passed = 0;
    cut = false;
    crash_hook.store(&hook);
    try {
      const auto forced = force();
      ASSERT_TRUE(forced) << forced.error().detail;
    } catch (const CutShort&) {
      cut = true;
    }
    crash_hook.store(nullptr);
    if (!cut) break;
    const Result<> started = cluster_.start(kSurvivor);
    ASSERT_FALSE(started) << "cut short at " << at;
    EXPECT_NE(started.error().message.find("force-membership"), std::string::npos) << started.error().message;
  }
  EXPECT_EQ(at, 5) << "each group stands alone, each leaps, and all are done";
  ASSERT_TRUE(cluster_.start(kSurvivor));
  EXPECT_TRUE(has("a") && has("b") && has("d"));
  expect_goes_on();
}

TEST_F(ForcedGroups, LetOthersInWhoGetAllOfThem) {
  stop_survivor();
  cluster_.wipe(1);
  cluster_.wipe(2);
  force_and_start();
  for (const std::uint32_t node : {1, 2}) {
    const Result<> joined = cluster_.join(node);
    ASSERT_TRUE(joined) << joined.error().detail;
  }
  for (Node* const group : cluster_.node(kSurvivor).groups()) {
    ASSERT_TRUE(
        cluster_.wait_until([&] { return std::ranges::count(group->members(), true, &Node::Member::voter) == 3; }));
  }
  cluster_.stop(kSurvivor);
  for (const std::string name : {"a", "b"}) {
    const auto found = cluster_.run(client(2).find_bucket(name));
    ASSERT_TRUE(found) << found.error().detail;
    EXPECT_TRUE(cluster_.run(client(2).find_object(found->id, "key", true)));
  }
}

}  // namespace
}  // namespace firn::metadata
