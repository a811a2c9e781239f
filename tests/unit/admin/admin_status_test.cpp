#include <gtest/gtest.h>

#include "firn/placement/map_change.h"
#include "routes/feature_level.h"
#include "status/drives.h"
#include "status/repair.h"

namespace firn::server {
namespace {

constexpr DriveIndex kFirst{0};
constexpr DriveIndex kLast{5};

/// One set over six drives.
metadata::MapRecord six_drives() {
  std::vector<Uuid> uuids(6);
  for (std::size_t i = 0; i < uuids.size(); ++i) uuids[i].bytes.fill(static_cast<std::uint8_t>(i + 1));
  return first_map(Uuid{}, uuids, {4, 2});
}

TEST(AStatus, KnowsThatASetWithAFullDriveHasNoRoom) {
  const auto map = to_cluster_map(six_drives());
  EXPECT_TRUE(has_room(map, {}));
  EXPECT_FALSE(has_room(map, {kLast}));
}

TEST(AStatus, LooksForRoomOnDrivesThatAreInAlone) {
  auto record = six_drives();
  record.drives[kFirst.value].out = true;
  const auto map = to_cluster_map(record);
  EXPECT_TRUE(has_room(map, {kFirst}));
  EXPECT_FALSE(has_room(map, {kFirst, kLast}));
}

TEST(AStatus, HasRepairWaitForADriveAsLongAsObjectsLackOne) {
  EXPECT_EQ(state_of_repair({}), "idle");
  EXPECT_EQ(state_of_repair({.objects = 3, .owed = {}}), "waiting for a drive") << "written before it went out";
  EXPECT_EQ(state_of_repair({.objects = 3, .owed = {.extents = 2, .waiting = 2}}), "waiting for a drive");
  EXPECT_EQ(state_of_repair({.objects = 3, .owed = {.extents = 2, .waiting = 1}}), "queued");
}

TEST(AStatus, ReusesTheLastCountsOnlyWhileTheRepairQueueIsLong) {
  const StatusMetrics::Counts known{.below_full_redundancy = 19'000'000, .unreadable = 5, .lost = 2};
  const Shortfall reused = reuse_counts({.more = true}, known);
  EXPECT_TRUE(reused.is_reused);
  EXPECT_EQ(reused.objects, 19'000'000U);
  EXPECT_EQ(reused.unreadable.objects, 5U);
  EXPECT_EQ(reused.unreadable.lost, 2U);
  EXPECT_FALSE(reuse_counts({.extents = 99'999}, known).is_reused);
  EXPECT_FALSE(reuse_counts({.more = true}, error(Errc::request_timeout, "not counted")).is_reused);
  EXPECT_FALSE(reuse_counts({.more = true}, StatusMetrics::Counts{}).is_reused) << "counted before the loss";
}

TEST(AFeatureLevel, IsNotRaisedWhileANodeMayRunAnOlderRelease) {
  std::map<NodeId, Result<Hello>> others;
  EXPECT_TRUE(check_releases(others));
  others.emplace(NodeId{2}, Hello{.release = kClusterRelease});
  others.emplace(NodeId{3}, Hello{.feature_level = metadata::kFeatureLevel + 1});
  EXPECT_TRUE(check_releases(others));
  others.insert_or_assign(NodeId{3}, Hello{.feature_level = metadata::kFeatureLevel - 1});
  EXPECT_EQ(check_releases(others).error().message, "Node 3 runs an older release: upgrade it first.");
  others.insert_or_assign(NodeId{3}, error(Errc::request_timeout, "no answer"));
  EXPECT_EQ(check_releases(others).code(), Errc::invalid_request);
}

}  // namespace
}  // namespace firn::server
