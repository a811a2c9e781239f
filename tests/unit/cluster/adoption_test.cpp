#include "firn/cluster/recovery/adoption.h"

#include <gtest/gtest.h>

#include "firn/cluster/recovery/state.h"

namespace firn::server {
namespace {

constexpr SetId kSet{1};
constexpr DriveIndex kSpare{6}, kOtherSpare{7};

/// A restored map of eight nodes with one drive each. Its only set is on the first six, which hold ten extents.
struct Adoption : ::testing::Test {
  metadata::MapRecord map{.version = kRecoveryStep + 5};
  Census census;

  Adoption() {
    for (std::uint16_t i = 0; i < 8; ++i) {
      auto& drive = map.drives.emplace_back();
      drive.index = DriveIndex{i};
      drive.uuid.bytes.fill(static_cast<std::uint8_t>(i + 1));
      drive.domain = domain_of(NodeId{i + 1U});
    }
    map.sets.push_back({kSet, SetEpoch{100}, 4, 2, {}, true});
    for (std::uint8_t shard = 0; shard < 6; ++shard) {
      map.sets[0].members.push_back(DriveIndex{shard});
      census.found[{kSet, shard}][DriveIndex{shard}] = {10, SetEpoch{1}};
    }
    census.sets_in_use.insert(kSet);
  }

  Census::Holders& first_slot() { return census.found[{kSet, 0}]; }
  template <class Edit>
  bool change(Edit edit) {
    MapChange change(map);
    edit(change);
    const auto after = change.finish();
    if (after) map = *after;
    return after.has_value();
  }
  bool adopt() {
    return change([this](MapChange& change) { adopt_shards(change, census); });
  }
  /// The drive of the first slot, then the source of its move.
  std::vector<DriveIndex> readers() const {
    std::vector<DriveIndex> drives{map.sets[0].members[0]};
    for (const auto& move : map.sets[0].moves) drives.push_back(move.from);
    return drives;
  }
  static Hello node(std::uint32_t number, std::vector<std::uint16_t> drives) {
    Hello hello{.node = NodeId{number}, .drive_count = static_cast<std::uint16_t>(drives.size())};
    for (const auto index : drives) hello.formatted.push_back({DriveIndex{index}, Uuid{{9}}});
    return hello;
  }
  bool admit(const Hello& hello) {
    return change([&](MapChange& change) { readmit(change, hello); });
  }
};

TEST_F(Adoption, ChangesNothingWhenTheMapIsRight) {
  first_slot()[kSpare] = {10, SetEpoch{0}};
  EXPECT_FALSE(adopt());
  EXPECT_FALSE(find_gaps(map, census).any);
}

TEST_F(Adoption, PointsASlotAtTheDriveThatHoldsItAndStillReadsTheOldOne) {
  first_slot() = {{kSpare, {10, SetEpoch{2}}}};
  EXPECT_TRUE(adopt());
  EXPECT_EQ(readers(), (std::vector{kSpare, DriveIndex{0}}));
  EXPECT_GT(map.sets[0].epoch, SetEpoch{100});
  EXPECT_FALSE(adopt()) << "a second census changes nothing";
}

TEST_F(Adoption, KeepsASlotOnTheDriveThatHoldsMostOfIt) {
  first_slot() = {{DriveIndex{0}, {7, SetEpoch{1}}}, {kSpare, {3, SetEpoch{2}}}};
  EXPECT_TRUE(adopt());
  EXPECT_EQ(readers(), (std::vector{DriveIndex{0}, kSpare}));
}

TEST_F(Adoption, ReplacesTheEmptierEndOfAMoveThatWasUnderWayAtTheBackup) {
  ASSERT_TRUE(change([](MapChange& change) { change.begin_move(kSet, 0, kSpare); }));
  first_slot() = {{kSpare, {4, SetEpoch{2}}}, {kOtherSpare, {10, SetEpoch{3}}}};
  EXPECT_TRUE(adopt());
  EXPECT_EQ(readers(), (std::vector{kOtherSpare, kSpare}));
}

TEST_F(Adoption, EndsAMoveFromADriveThatIsOut) {
  first_slot() = {{kSpare, {10, SetEpoch{2}}}};
  ASSERT_TRUE(adopt());
  const auto drop = [this](MapChange& change) { drop_absent_sources(change, census); };
  EXPECT_FALSE(change(drop));
  map.drives[0].out = true;
  EXPECT_TRUE(change(drop));
  EXPECT_EQ(readers(), std::vector{kSpare});
}

TEST_F(Adoption, AGapIsExplainedByTheRepairQueueOrByADrainedDrive) {
  first_slot().clear();
  EXPECT_TRUE(find_gaps(map, census).unexplained);
  census.listed_missing[{kSet, 0}] = 10;
  EXPECT_TRUE(find_gaps(map, census).any);
  EXPECT_FALSE(find_gaps(map, census).unexplained);
  census.listed_missing.clear();
  map.drives[0].out = map.drives[0].leaving = true;
  EXPECT_FALSE(find_gaps(map, census).unexplained);
}

TEST_F(Adoption, ASetWithNoShardOnAnyDriveIsAGap) {
  census.found.clear();
  EXPECT_TRUE(find_gaps(map, census).any);
}

TEST_F(Adoption, NodesReturnInAnyOrderWithTheirOwnDriveNumbers) {
  EXPECT_TRUE(admit(node(10, {10, 11})));
  EXPECT_TRUE(admit(node(9, {8, 9})));
  EXPECT_EQ(drives_of_node(map, NodeId{9}), (std::vector{DriveIndex{8}, DriveIndex{9}}));
  EXPECT_EQ(drives_of_node(map, NodeId{10}), (std::vector{DriveIndex{10}, DriveIndex{11}}));
  EXPECT_EQ(next_drive(map), 12U);
}

TEST_F(Adoption, AnEmptyDirectoryOfAReturningNodeGetsNoNumberOfAnotherReturningNode) {
  Hello half_formatted = node(9, {9});
  half_formatted.drive_count = 2;
  EXPECT_TRUE(admit(half_formatted));
  EXPECT_EQ(drives_of_node(map, NodeId{9}).size(), 2U);
  EXPECT_TRUE(admit(node(10, {10, 11})));
}

TEST_F(Adoption, AddsNoDriveOfANodeThatClaimsAnotherNodesNumber) { EXPECT_FALSE(admit(node(9, {7, 8}))); }

TEST_F(Adoption, AddsNoDriveToAMapThatWasNeverRecovered) {
  map.version = 5;
  EXPECT_FALSE(admit(node(9, {8})));
}

}  // namespace
}  // namespace firn::server
