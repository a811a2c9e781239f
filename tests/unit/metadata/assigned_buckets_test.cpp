#include <gtest/gtest.h>

#include "groups/group_map.h"
#include "machine.h"

/// Tests apply for buckets that are named in group 0 and stored in another group: decision 0015.
namespace firn::metadata {
namespace {
namespace assigned_buckets_test {

constexpr GroupId kOther{3};

struct AssignedBuckets : ::testing::Test {
  Machine names;
  Machine other;

  Result<Bucket> assign(const std::string& name, BucketId instead_of = {}) {
    return names.apply_for<Bucket>(AssignBucket{name, "eu", kOther, instead_of});
  }
  Result<Bucket> create(const Bucket& assigned) {
    return other.apply_for<Bucket>(CreateBucket{assigned.name, assigned.location, assigned.id});
  }
  Answer remove(const Bucket& bucket) { return other.apply(DeleteBucket{bucket.name, bucket.id}); }
};

TEST_F(AssignedBuckets, HaveANumberThatSaysTheirGroup) {
  const Bucket assigned = assign("a").value();
  EXPECT_EQ(group_of(assigned.id), kOther);
  EXPECT_EQ(group_of(names.make_bucket("own")), GroupId{0});
  EXPECT_EQ(create(assigned).value().id, assigned.id);
  EXPECT_EQ(names.problem(), "");
  EXPECT_EQ(other.problem(), "");
}

TEST_F(AssignedBuckets, HaveANameThatNobodyElseHas) {
  const Bucket assigned = assign("a").value();
  EXPECT_EQ(assign("a").code(), Errc::bucket_already_owned_by_you);
  EXPECT_EQ(names.apply_for<Bucket>(CreateBucket{"a", ""}).code(), Errc::bucket_already_owned_by_you);
  names.make_bucket("own");
  EXPECT_EQ(assign("own").code(), Errc::bucket_already_owned_by_you);
  ASSERT_TRUE(create(assigned));
  EXPECT_EQ(create(assigned).code(), Errc::bucket_already_owned_by_you);
}

TEST_F(AssignedBuckets, AreMadeOnceHoweverLateTheirCreationIsTriedAgain) {
  const Bucket first = assign("a").value();
  const Bucket second = assign("b").value();
  ASSERT_TRUE(create(second));
  ASSERT_TRUE(create(first)) << "in whichever order";
  ASSERT_TRUE(remove(first));
  EXPECT_EQ(create(first).code(), Errc::conditional_request_conflict);
}

TEST_F(AssignedBuckets, GetANewNumberWhereTheNameOutlivedTheBucket) {
  const Bucket dead = assign("a").value();
  ASSERT_TRUE(create(dead));
  ASSERT_TRUE(remove(dead));
  const Bucket again = assign("a", dead.id).value();
  EXPECT_GT(again.id, dead.id);
  EXPECT_EQ(assign("a", dead.id).code(), Errc::bucket_already_owned_by_you) << "somebody else was first";
  EXPECT_TRUE(names.apply(ForgetBucket{"a", dead.id})) << "a deletion that comes late";
  EXPECT_EQ(assign("a").code(), Errc::bucket_already_owned_by_you) << "takes no other bucket's name";
  EXPECT_TRUE(create(again));
  EXPECT_EQ(remove(dead).code(), Errc::no_such_bucket) << "nor the other bucket";
  EXPECT_EQ(names.problem(), "");
}

TEST_F(AssignedBuckets, LeaveNothingBehind) {
  const Bucket assigned = assign("a").value();
  ASSERT_TRUE(names.apply(ForgetBucket{"a", assigned.id}));
  EXPECT_EQ(names.progress().buckets, 0u);
  EXPECT_TRUE(names.apply_for<Bucket>(CreateBucket{"a", ""}));
  EXPECT_EQ(names.problem(), "");
}

TEST(GroupNumbers, AreTheirGroupsAndRiseWithIt) {
  for (const GroupId group : {GroupId{0}, GroupId{1}, GroupId{kGroupsMax - 1}}) {
    EXPECT_EQ(group_of(first_lease(group)), group);
    EXPECT_EQ(group_mark(group) | within_group(first_lease(group).value), first_lease(group).value);
  }
  EXPECT_LT(first_lease(GroupId{0}), first_lease(GroupId{1}));
  EXPECT_LT(first_lease(GroupId{1}), first_lease(GroupId{2}));
  // Forced memberships and restores raise group 0's leases to the time, and that far in 2100.
  constexpr std::uint64_t kMilliseconds2100 = 4'102'444'800'000;
  EXPECT_EQ(group_of(LeaseId{kMilliseconds2100 << 20}), GroupId{0});
}

TEST(GroupMap, CountsOnceAllGroupsHaveIt) {
  std::vector<std::uint64_t> counted;
  GroupMap map(2, [&](const MapRecord& record) { counted.push_back(record.version); });
  map.note(GroupId{0}, six_drives(1, 1));
  EXPECT_TRUE(counted.empty());
  EXPECT_FALSE(map.is_everywhere());
  map.note(GroupId{1}, six_drives(1, 1));
  EXPECT_TRUE(map.is_everywhere());
  map.note(GroupId{0}, six_drives(2, 2));
  EXPECT_EQ(counted, (std::vector<std::uint64_t>{1}));
  EXPECT_FALSE(map.is_everywhere());
  map.note(GroupId{1}, six_drives(2, 2));
  map.note(GroupId{1}, six_drives(2, 2));
  EXPECT_EQ(counted, (std::vector<std::uint64_t>{1, 2}));
}

}  // namespace assigned_buckets_test
}  // namespace
}  // namespace firn::metadata
