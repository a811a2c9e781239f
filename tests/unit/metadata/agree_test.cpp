#include "groups/agree.h"

#include <gtest/gtest.h>

#include "groups/group_backup.h"
#include "machine.h"

/// Two groups of one cluster, each left at another moment, that are to go on together.
namespace firn::metadata {
namespace {

constexpr GroupId kOther{1};

struct Moments : ::testing::Test {
  Machine names;  ///< Group 0.
  Machine other;

  Moments() {
    for (Machine* const group : {&names, &other}) EXPECT_TRUE(group->apply(PutClusterMap{six_drives(1, 1)}));
  }
  Bucket assign(const std::string& name) { return names.apply_for<Bucket>(AssignBucket{name, "", kOther, {}}).value(); }
  void create(const Bucket& assigned) { ASSERT_TRUE(other.apply(CreateBucket{assigned.name, "", assigned.id})); }
  Bucket make(const std::string& name) {
    const Bucket assigned = assign(name);
    create(assigned);
    return assigned;
  }
  void remove_own(const std::string& name) { ASSERT_TRUE(names.apply(DeleteBucket{name, {}})); }

  /// The first `groups` groups apply their epoch bump.
  std::vector<Node::RenamedBucket> begin_to_go_on(std::size_t groups) {
    const Agreed agreed = agree({read_moment(names.state).value(), read_moment(other.state).value()});
    now_ms += 1'000;
    for (std::size_t i = 0; i < groups; ++i) {
      Machine& group = i == 0 ? names : other;
      const Result<Outcome> leapt = group.leap({now_ms, agreed.groups.at(i)});
      EXPECT_TRUE(leapt) << leapt.error().detail;
      group.shard_epoch = group.progress().shard_epoch;
      EXPECT_EQ(group.problem(), "");
    }
    return agreed.renamed;
  }
  std::vector<Node::RenamedBucket> go_on() {
    auto renamed = begin_to_go_on(2);
    EXPECT_TRUE(fit_together({&names.state, &other.state}).value());
    return renamed;
  }
  static BucketId find(const Machine& group, const std::string& name) {
    const std::vector<Bucket> all = query::all_buckets(group.state).value();
    for (const Bucket& bucket : all) {
      if (bucket.name == name) return bucket.id;
    }
    return {};
  }

  UnixMs now_ms = 1'700'000'000'000;
};

TEST_F(Moments, TakeTheNewestMapWhicheverHasIt) {
  Machine* ahead = &names;
  for (int times = 0; times < 2; ++times, ahead = &other) {
    MapRecord map = query::cluster_map(ahead->state).value();
    for (int changes = 0; changes < 3; ++changes) {
      ++map.version;
      ++map.sets[0].epoch.value;
      map.drives[static_cast<std::size_t>(times)].out = true;
      ASSERT_TRUE(ahead->apply(PutClusterMap{map}));
    }
    go_on();
    for (const Machine* const group : {&names, &other}) {
      const MapRecord now = query::cluster_map(group->state).value();
      EXPECT_TRUE(now.drives[static_cast<std::size_t>(times)].out);
      EXPECT_GT(now.version, map.version) << "nothing that was given out is given out again";
      EXPECT_GT(now.sets[0].epoch, map.sets[0].epoch);
    }
  }
}

TEST(SetCoding, NeverChanges) {
  Machine machine;
  ASSERT_TRUE(machine.apply(PutClusterMap{six_drives(1, 1)}));
  MapRecord narrowed = six_drives(2, 2);
  narrowed.sets[0].data_shards = narrowed.sets[0].parity_shards = 3;
  EXPECT_EQ(machine.apply(PutClusterMap{narrowed}).code(), Errc::invalid_argument);
  EXPECT_TRUE(machine.apply(PutClusterMap{six_drives(2, 2)}));
}

TEST_F(Moments, GiveABucketItsNameBack) {
  const Machine before = names;
  const Bucket bucket = make("a");
  names = before;
  EXPECT_TRUE(go_on().empty());
  EXPECT_EQ(find(names, "a"), bucket.id);
  EXPECT_GT(assign("b").id, bucket.id);
}

TEST_F(Moments, LeaveANameAloneToWhoeverWantsItNext) {
  const Bucket lost = assign("a");
  EXPECT_TRUE(go_on().empty());
  EXPECT_EQ(other.apply(CreateBucket{"a", "", lost.id}).code(), Errc::conditional_request_conflict)
      << "the bucket of that number may have been there";
  create(names.apply_for<Bucket>(AssignBucket{"a", "", kOther, lost.id}).value());
}

TEST_F(Moments, KeepTheNewerOfTwoBucketsOfOneName) {
  const BucketId deleted = names.make_bucket("a");
  ASSERT_TRUE(names.apply(put_inline(deleted, "key", "x")));
  const Machine before = names;
  ASSERT_TRUE(names.apply(DeleteObjects{deleted, {{.key = "key"}}}));
  remove_own("a");
  const Bucket newer = make("a");
  names = before;
  const auto renamed = go_on();
  ASSERT_EQ(renamed.size(), 1u);
  EXPECT_EQ(renamed[0].before, "a");
  EXPECT_EQ(renamed[0].now, "a-returned-1");
  EXPECT_EQ(find(names, "a"), newer.id);
  EXPECT_EQ(find(names, "a-returned-1"), deleted);
  EXPECT_TRUE(query::find_object(names.state, deleted, "key", false));
  EXPECT_TRUE(go_on().empty()) << "once is enough";
}

TEST_F(Moments, RenameTheDeletedBucketWhereverItIs) {
  const std::string longest(63, 'a');
  const Bucket deleted = make(longest);
  ASSERT_TRUE(names.apply(ForgetBucket{longest, deleted.id}));
  const BucketId newer = names.make_bucket(longest);
  const auto renamed = go_on();
  ASSERT_EQ(renamed.size(), 1u);
  EXPECT_EQ(renamed[0].now, std::string(52, 'a') + "-returned-1") << "no longer than S3 allows";
  EXPECT_EQ(find(names, longest), newer);
  EXPECT_EQ(find(names, renamed[0].now), deleted.id);
  EXPECT_EQ(find(other, renamed[0].now), deleted.id);
}

TEST_F(Moments, GiveADeletedBucketOneNameThoughTheyAreCutShort) {
  const Bucket deleted = make("a");
  ASSERT_TRUE(names.apply(ForgetBucket{"a", deleted.id}));
  names.make_bucket("a");
  ASSERT_EQ(begin_to_go_on(1).size(), 1u);
  const auto renamed = go_on();
  ASSERT_EQ(renamed.size(), 1u);
  EXPECT_EQ(renamed[0].now, "a-returned-1");
  EXPECT_EQ(find(names, "a-returned-1"), deleted.id);
  EXPECT_EQ(find(names, "a-returned-2"), BucketId{});
}

TEST_F(Moments, ForgetWhichDrivesWereSwept) {
  ASSERT_TRUE(names.apply(PutConfig{std::string(kSweptEntries) + "3", "17"}));
  ASSERT_TRUE(names.apply(PutConfig{"other", "17"}));
  go_on();
  EXPECT_EQ(query::find_config(names.state, std::string(kSweptEntries) + "3").code(), Errc::not_found);
  EXPECT_TRUE(query::find_config(names.state, "other"));
}

}  // namespace
}  // namespace firn::metadata
