// Disk space is allocated as a drive is used.

#include <gtest/gtest.h>

#include "drive_rig.h"
#include "firn/volume/space.h"

namespace firn::volume {
namespace {
namespace drive_growth_test {

constexpr std::uint64_t kMiB = 1 << 20;
constexpr std::uint64_t kGiB = 1 << 30;
constexpr std::uint64_t kSegment = 32 * kMiB;

std::uint64_t used_bytes(DriveRig& rig) {
  const DiskSpace space = *rig.run(rig.disk().space("/"));
  return space.total_bytes - space.free_bytes;
}

/// Another program takes all free space.
void fill_file_system(DriveRig& rig) {
  const std::uint64_t free_bytes = rig.run(rig.disk().space("/"))->free_bytes;
  const auto file = rig.run(rig.disk().open("/sim/other", Disk::Open::create));
  ASSERT_TRUE(rig.run((*file)->preallocate(free_bytes, {0, free_bytes})));
  ASSERT_TRUE(rig.run(rig.disk().sync_directory("/sim")));
}

TEST(DriveGrowth, AnAlmostEmptyDriveStaysSmallAcrossRestarts) {
  DriveRig rig(test_seed(), {.segment_bytes = 256 * kMiB});
  for (std::uint64_t i = 0; i < 4; ++i) {
    ASSERT_TRUE(rig.open());
    ASSERT_TRUE(rig.append_and_sync(key_of(i), 4096));
    ASSERT_NO_FATAL_FAILURE(rig.let_it_run());
    EXPECT_EQ(used_bytes(rig), 4 * kMiB);
    EXPECT_EQ(rig.run(rig.drive().usage())->allocated_bytes, 4 * kMiB);
    if (i % 2 == 0) {
      ASSERT_TRUE(rig.stop());
    }
    if (i % 2 == 1) rig.crash();
    if (i == 2) rig.delete_index();
  }
}

TEST(DriveGrowth, AllocatesAheadOfEveryWriteAndSurvivesPowerCuts) {
  DriveRig rig(test_seed(), {.segment_bytes = kSegment});
  ASSERT_TRUE(rig.open());
  constexpr std::uint64_t kRecords = 80;  // More than one segment.
  for (std::uint64_t i = 0; i < kRecords; ++i) {
    ASSERT_TRUE(rig.append_and_sync(key_of(i), kLarge)) << i;
    if (i < 30) {
      EXPECT_LE(used_bytes(rig), 2 * i * kLarge + 8 * kMiB) << i;
    }
    if (i % 11 != 10) continue;
    rig.crash();
    ASSERT_TRUE(rig.open());
  }
  EXPECT_EQ(rig.disk().unallocated_writes(), 0U);
  EXPECT_EQ(used_bytes(rig), 3 * kSegment) << "one sealed, one in use, and the spare for rewriting";
  for (std::uint64_t i = 0; i < kRecords; ++i) EXPECT_TRUE(rig.check(key_of(i), kLarge)) << i;
}

TEST(DriveGrowth, StopsOnAFullFileSystemAndContinuesWhenThereIsSpace) {
  DriveRig rig(test_seed(), {.segment_bytes = kSegment, .disk_bytes = kGiB});
  ASSERT_TRUE(rig.open());
  ASSERT_TRUE(rig.append_and_sync(key_of(0), kLarge));
  ASSERT_NO_FATAL_FAILURE(fill_file_system(rig));
  rig.crash();
  ASSERT_TRUE(rig.open());
  for (std::uint64_t i = 1; i < 7; ++i) ASSERT_TRUE(rig.append_and_sync(key_of(i), kLarge)) << i;
  EXPECT_EQ(rig.append(key_of(7), kLarge).code(), Errc::drive_full);
  EXPECT_FALSE(rig.drive().fenced());
  const DriveUsage usage = *rig.run(rig.drive().usage());
  EXPECT_EQ(usage.allocated_bytes, usage.capacity_bytes);
  ASSERT_TRUE(rig.run(rig.disk().remove("/sim/other")));
  EXPECT_TRUE(rig.append_and_sync(key_of(7), kLarge));
  EXPECT_EQ(rig.disk().unallocated_writes(), 0U);
}

TEST(DriveGrowth, LeavesTheReserveFree) {
  DriveRig rig(test_seed(), {.segment_bytes = kSegment, .disk_bytes = 40 * kMiB, .reserve_bytes = 19 * kMiB});
  ASSERT_TRUE(rig.open());
  std::uint64_t stored = 0;
  while (rig.append(key_of(stored), kLarge)) ASSERT_LT(++stored, 100U);
  EXPECT_EQ(used_bytes(rig), 20 * kMiB);
}

TEST(SegmentSize, FollowsTheSpaceThatEachDriveGets) {
  EXPECT_EQ(segment_bytes_for({4096 * kGiB, 4096 * kGiB, 1}), 256 * kMiB);
  EXPECT_EQ(segment_bytes_for({8 * kGiB, 8 * kGiB, 1}), 64 * kMiB);
  EXPECT_EQ(segment_bytes_for({2 * kGiB, 2 * kGiB, 6}), 16 * kMiB);
  EXPECT_EQ(segment_bytes_for({512 * kMiB, 512 * kMiB, 6}), 4 * kMiB);
  EXPECT_EQ(segment_bytes_for({256 * kGiB, 10 * kGiB, 6}), 32 * kMiB);
  EXPECT_EQ(segment_bytes_for({4096 * kGiB, 0, 1}), 256 * kMiB);
}

TEST(FreeSpaceNeeded, IsEnoughOnAVolumeOfThatSize) {
  for (const std::uint64_t drives : {1, 2, 6, 16}) {
    const std::uint64_t needed = free_bytes_needed({16 * kMiB, 16 * kMiB, drives});
    EXPECT_GT(needed, 16 * kMiB);
    EXPECT_LE(free_bytes_needed({needed, needed, drives}), needed) << drives;
  }
}

}  // namespace drive_growth_test
}  // namespace
}  // namespace firn::volume
