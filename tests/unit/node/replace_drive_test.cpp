#include "drives/replace_drive.h"

#include <gtest/gtest.h>

#include <algorithm>

#include "fake_metadata.h"
#include "run.h"

namespace firn::server {
namespace {
namespace replace_drive_test {

constexpr SetId kSet{1};
constexpr DriveIndex kDrive{5};

erasure::ShardMask shards(std::initializer_list<int> numbers) {
  erasure::ShardMask mask = 0;
  for (const int shard : numbers) mask |= erasure::ShardMask{1} << shard;
  return mask;
}

/// Six drives with a shard each, and extents that lack some of theirs.
struct AFailedDrive : test::FakeMetadata, testing::Test {
  AFailedDrive() {
    volume::StripeSet set{.id = kSet, .epoch = SetEpoch{1}, .shape = {4, 2}, .members = {}};
    for (std::uint16_t i = 0; i < 6; ++i) {
      map.drives[DriveIndex{i}] = {.index = DriveIndex{i}, .uuid = {}, .domain = {}};
      set.members.push_back(DriveIndex{i});
    }
    map.sets[kSet] = set;
  }
  void put(erasure::ShardMask missing = 0) {
    metadata::DegradedExtent extent;
    extent.extent = {LeaseId{1}, extents.size() + 1};
    extent.set = kSet;
    extent.missing = missing;
    extents.push_back(extent);
  }
  bool drive_is_needed(std::set<DriveIndex> lost = {}) {
    const auto answer = test::run(is_needed(*this, std::make_shared<const volume::ClusterMap>(map), kDrive, lost));
    EXPECT_TRUE(answer);
    return answer.value_or(false);
  }

  Task<std::vector<metadata::DegradedExtent>> list_extents(SetId, ExtentId after, std::size_t limit) override {
    co_return page(after, limit, [](const auto&) { return true; });
  }
  Task<std::vector<metadata::DegradedExtent>> list_degraded(ExtentId after, std::size_t limit) override {
    co_return page(after, limit, [](const auto& extent) { return extent.missing != 0; });
  }

  volume::ClusterMap map;
  std::vector<metadata::DegradedExtent> extents;

 private:
  template <class Wanted>
  std::vector<metadata::DegradedExtent> page(ExtentId after, std::size_t limit, Wanted wanted) const {
    std::vector<metadata::DegradedExtent> found;
    for (const auto& extent : extents) {
      if (extent.extent > after && wanted(extent) && found.size() < limit) found.push_back(extent);
    }
    return found;
  }
};

TEST_F(AFailedDrive, IsNotNeededWhereEnoughOthersAreThere) {
  put();
  EXPECT_FALSE(drive_is_needed());
  EXPECT_FALSE(drive_is_needed({DriveIndex{0}}));
}

TEST_F(AFailedDrive, IsNeededWhileTwoOthersAreLost) {
  EXPECT_FALSE(drive_is_needed({DriveIndex{3}, DriveIndex{4}})) << "there is nothing yet";
  put();
  EXPECT_TRUE(drive_is_needed({DriveIndex{3}, DriveIndex{4}}));
}

TEST_F(AFailedDrive, IsNotNeededForWhatItDoesNotHaveNorForWhatIsLostAnyhow) {
  put(shards({5}));
  put(shards({0}));
  EXPECT_FALSE(drive_is_needed({DriveIndex{3}, DriveIndex{4}}));
}

TEST_F(AFailedDrive, IsNeededUntilRepairHasRebuiltTheOthersShards) {
  for (int i = 0; i < 2'500; ++i) put(shards({5}));
  put(shards({0, 1}));
  EXPECT_TRUE(drive_is_needed());
  EXPECT_FALSE(drive_is_needed({DriveIndex{2}})) << "it could not be read as it is";
  extents.back().missing = shards({1});
  EXPECT_FALSE(drive_is_needed());
  EXPECT_TRUE(drive_is_needed({DriveIndex{2}}));
}

TEST_F(AFailedDrive, IsNeededForAShardThatIsStillMovingAway) {
  put();
  map.sets[kSet].members[5] = DriveIndex{6};
  EXPECT_FALSE(drive_is_needed({DriveIndex{3}, DriveIndex{4}}));
  map.sets[kSet].moves.push_back({.shard = 5, .from = kDrive, .from_uuid = {.bytes = {1}}});
  EXPECT_TRUE(drive_is_needed({DriveIndex{3}, DriveIndex{4}}));
}

}  // namespace replace_drive_test
}  // namespace
}  // namespace firn::server
