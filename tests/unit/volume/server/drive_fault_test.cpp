// Tests a drive on a disk that lies or fails (docs/internals/faults.md).

#include <gtest/gtest.h>

#include <cstring>
#include <future>

#include "drive_rig.h"
#include "shard/drive_format.h"
#include "shard/sealed_page.h"
#include "shard/segment_format.h"

namespace firn::volume {
namespace {
namespace drive_fault_test {

constexpr std::uint32_t kSmall = 8 << 10;
using Fault = SimDisk::Fault;
using Operation = SimDisk::Operation;

TEST(DriveFault, FencesOnAFailedWriteAndSaysSoOnce) {
  DriveRig rig(test_seed());
  ASSERT_TRUE(rig.open());
  ASSERT_TRUE(rig.append_and_sync(key_of(1), kSmall));
  rig.disk().inject({.operation = Operation::write, .path_part = ".seg", .fault = Fault::fail});
  EXPECT_EQ(rig.append(key_of(2), kSmall).code(), Errc::io_error);
  EXPECT_TRUE(rig.drive().fenced());
  EXPECT_EQ(rig.append(key_of(3), kSmall).code(), Errc::drive_out);
  EXPECT_EQ(rig.run(rig.drive().sync()).code(), Errc::drive_out);
  EXPECT_EQ(rig.run(rig.drive().remove({key_of(1).extent})).code(), Errc::drive_out);
  EXPECT_EQ(rig.run(rig.drive().raise_epoch(SetId{1}, SetEpoch{9})).code(), Errc::drive_out);
  // Verified reads are still welcome.
  EXPECT_TRUE(rig.check(key_of(1), kSmall));
  EXPECT_TRUE(rig.eventually([&rig] { return rig.fences().size() == 1; }));
}

TEST(DriveFault, FencesOnAFailedSyncAndNeverTriesItAgain) {
  DriveRig rig(test_seed());
  ASSERT_TRUE(rig.open());
  ASSERT_TRUE(rig.append(key_of(1), kSmall));
  rig.disk().inject({.operation = Operation::sync, .path_part = ".seg", .fault = Fault::fail});
  EXPECT_EQ(rig.run(rig.drive().sync()).code(), Errc::io_error);
  // The next sync of the kernel would succeed; it would be a lie.
  EXPECT_EQ(rig.run(rig.drive().sync()).code(), Errc::drive_out);
  EXPECT_TRUE(rig.drive().fenced());
}

TEST(DriveFault, IsFencedWhenReadsOfSeveralRecordsFail) {
  DriveRig rig(test_seed());
  ASSERT_TRUE(rig.open());
  const auto read_fails = [&rig](std::uint64_t record) {
    rig.disk().inject({.operation = Operation::read, .path_part = ".seg", .fault = Fault::fail});
    return rig.check(key_of(record), kSmall).code() == Errc::io_error;
  };
  for (std::uint64_t i = 1; i <= 3; ++i) ASSERT_TRUE(rig.append_and_sync(key_of(i), kSmall));
  for (const std::uint64_t record : {1, 1, 1, 2}) EXPECT_TRUE(read_fails(record));
  EXPECT_FALSE(rig.drive().fenced()) << "a bad sector or two";
  EXPECT_TRUE(rig.append_and_sync(key_of(4), kSmall));
  EXPECT_TRUE(read_fails(3));
  EXPECT_TRUE(rig.drive().fenced());
  EXPECT_TRUE(rig.check(key_of(1), kSmall)) << "what can be read is read";
}

/// Reopened with so many records that the first ones are not in the index's memory.
class HangingIndex : public ::testing::Test {
 protected:
  void open(std::chrono::milliseconds patience) {
    ASSERT_TRUE(rig.open());
    for (std::uint64_t i = 1; i <= 300; ++i) ASSERT_TRUE(rig.append(key_of(i), kSmall));
    ASSERT_TRUE(rig.stop());
    rig.options().patience = patience;
    ASSERT_TRUE(rig.open());
    rig.hang_index(true);
  }
  ~HangingIndex() override {
    rig.hang_index(false);
    (void)rig.stop();
    // The lock is released once the last abandoned call completes.
    const std::string lock = std::string(DriveRig::kDirectory) + "/" + kLockFile;
    EXPECT_TRUE(rig.eventually([&] { return bool(rig.run(rig.disk().lock(lock))); }));
  }
  DriveRig rig{test_seed()};
};

TEST_F(HangingIndex, FencesTheDriveAndLetsGoOfWhoeverWaits) {
  open(std::chrono::milliseconds(200));
  EXPECT_EQ(rig.check(key_of(1), kSmall).code(), Errc::request_timeout);
  EXPECT_TRUE(rig.drive().fenced());
  EXPECT_TRUE(rig.drive().may_recover());
  EXPECT_EQ(rig.append(key_of(301), kSmall).code(), Errc::drive_out);
  rig.hang_index(false);
  EXPECT_TRUE(rig.eventually([this] { return bool(rig.check(key_of(1), kSmall)); })) << "what can be read is read";
}

TEST_F(HangingIndex, HasMinutesWhileTheDriveIsOpened) {
  open(kDrivePatience);
  rig.hang_index(false);
  ASSERT_TRUE(rig.stop());
  rig.options().patience = std::chrono::milliseconds(100);
  rig.hang_index(true);
  auto opened = std::async(std::launch::async, [this] { return rig.open(); });
  EXPECT_EQ(opened.wait_for(std::chrono::milliseconds(500)), std::future_status::timeout);
  rig.hang_index(false);
  EXPECT_TRUE(opened.get());
}

TEST_F(HangingIndex, HoldsUpNoAppendsWhileRecordsAreRemoved) {
  open(std::chrono::minutes(10));  // A sync that waits for the index must outlast the bound below.
  auto removed = begin_on(rig.runtime().io(0), rig.drive().remove({key_of(1).extent, key_of(2).extent}));
  Buffer memory;
  ASSERT_TRUE(rig.run(rig.drive().append(test_append(key_of(301), kSmall, memory))));
  auto synced = begin_on(rig.runtime().io(0), rig.drive().sync());
  EXPECT_EQ(synced.wait_for(std::chrono::seconds(60)), std::future_status::ready);
  rig.hang_index(false);
  EXPECT_TRUE(synced.get());
  EXPECT_TRUE(removed.get());
  EXPECT_EQ(rig.check(key_of(1), kSmall).code(), Errc::not_found);
  EXPECT_TRUE(rig.check(key_of(301), kSmall));
}

TEST(DriveFault, OpensWithoutWhatCantBeRead) {
  DriveRig rig(test_seed());
  ASSERT_TRUE(rig.open());
  for (std::uint64_t i = 1; i <= 9; ++i) ASSERT_TRUE(rig.append_and_sync(key_of(i), kSmall));
  const auto header = rig.place_of(key_of(3)), blocks = rig.place_of(key_of(6));
  rig.kill();
  rig.delete_index();  // Every record is read.
  for (const std::uint64_t place : {header.offset_bytes, blocks.offset_bytes + kPageBytes}) {
    rig.disk().make_unreadable(header.path, place);
  }
  ASSERT_TRUE(rig.open());
  for (std::uint64_t i = 1; i <= 9; ++i) {
    const auto found = rig.check(key_of(i), kSmall);
    if (i == 3 || i == 6) {
      EXPECT_EQ(found.code(), Errc::not_found) << i;
    } else {
      EXPECT_TRUE(found) << i;
    }
  }
}

TEST(DriveFault, OpensNoDriveOnWhichHardlyAnythingCanBeRead) {
  DriveRig rig(test_seed());
  ASSERT_TRUE(rig.open());
  ASSERT_TRUE(rig.append_and_sync(key_of(1), kSmall));
  const auto place = rig.place_of(key_of(1));
  rig.kill();
  rig.delete_index();
  for (std::uint64_t page = 0; page < 40; ++page) {
    rig.disk().make_unreadable(place.path, place.offset_bytes + page * kPageBytes);
  }
  EXPECT_EQ(rig.open().code(), Errc::io_error);
}

TEST(DriveFault, RecyclesSegmentsBehindOneThatCantBeReadWhole) {
  DriveRig rig(test_seed());
  ASSERT_TRUE(rig.open());
  ASSERT_TRUE(rig.append_and_sync(key_of(0), kLarge));
  const auto place = rig.place_of(key_of(0));
  ASSERT_TRUE(rig.stop());
  ASSERT_TRUE(rig.open());
  rig.disk().make_unreadable(place.path, place.offset_bytes);
  std::vector<ExtentId> all(1, key_of(0).extent);
  for (std::uint64_t i = 1; i < 40; ++i) {
    ASSERT_TRUE(rig.append_and_sync(key_of(i), kLarge));
    all.push_back(key_of(i).extent);
  }
  ASSERT_TRUE(rig.run(rig.drive().remove(all)));
  EXPECT_TRUE(rig.eventually([&rig] { return rig.drive().stats().segments_recycled >= 4; }));
}

TEST(DriveFault, FindsLostWrites) {
  DriveRig rig(test_seed());
  ASSERT_TRUE(rig.open());
  ASSERT_TRUE(rig.append_and_sync(key_of(100), kSmall)) << "the segment has been begun: the next write is a record's";
  rig.disk().inject({.operation = Operation::write, .path_part = ".seg", .fault = Fault::lose});
  ASSERT_TRUE(rig.append_and_sync(key_of(1), kSmall));
  EXPECT_EQ(rig.check(key_of(1), kSmall).code(), Errc::corrupt);
  const auto report = rig.run(rig.drive().scrub(0));
  ASSERT_TRUE(report);
  EXPECT_EQ(report->damaged, 1U);
  ASSERT_EQ(rig.damaged().size(), 1U);
  EXPECT_EQ(rig.damaged()[0].key, key_of(1));
}

TEST(DriveFault, FindsTornWrites) {
  DriveRig rig(test_seed());
  ASSERT_TRUE(rig.open());
  ASSERT_TRUE(rig.append_and_sync(key_of(100), kSmall)) << "the segment has been begun: the next write is a record's";
  rig.disk().inject({.operation = Operation::write, .path_part = ".seg", .fault = Fault::tear});
  ASSERT_TRUE(rig.append_and_sync(key_of(1), 4 * kSmall));
  EXPECT_EQ(rig.check(key_of(1), 4 * kSmall).code(), Errc::corrupt);
  EXPECT_EQ(rig.run(rig.drive().scrub(0))->damaged, 1U);
}

TEST(DriveFault, FindsMisdirectedWritesAndWhatTheyOverwrote) {
  DriveRig rig(test_seed());
  ASSERT_TRUE(rig.open());
  ASSERT_TRUE(rig.append_and_sync(key_of(1), kSmall));
  const std::int64_t back = -static_cast<std::int64_t>(kPageBytes + kSmall);
  rig.disk().inject(
      {.operation = Operation::write, .path_part = ".seg", .fault = Fault::misdirect, .distance_bytes = back});
  ASSERT_TRUE(rig.append_and_sync(key_of(2), kSmall));
  EXPECT_EQ(rig.check(key_of(1), kSmall).code(), Errc::corrupt);
  EXPECT_EQ(rig.check(key_of(2), kSmall).code(), Errc::corrupt);
  // A scan must not believe it either: it knows where it was to be.
  rig.crash();
  ASSERT_TRUE(rig.open());
  EXPECT_FALSE(rig.check(key_of(2), kSmall));
}

TEST(DriveFault, FindsOneFlippedBitInAnyPartOfARecord) {
  DriveRig rig(test_seed());
  ASSERT_TRUE(rig.open());
  constexpr std::uint32_t kStored = 16 << 10;
  // Offsets in the header page: magic, checksum, version, set, stored length, nonce, owner, reserved bytes, first and
  // last block checksum, the page's end. Then the first and last byte of the payload.
  const std::vector<std::uint64_t> places = {
      0, 9, 16, 24, 64, 80, 112, 130, 512, 520, 2559, 2560, 4095, 4096, 4096 + kStored - 1};
  for (std::size_t i = 0; i < places.size(); ++i) {
    const RecordKey key = key_of(i);
    ASSERT_TRUE(rig.append_and_sync(key, kStored));
    ASSERT_TRUE(rig.check(key, kStored));
    const auto place = rig.place_of(key);
    rig.disk().flip_bit(place.path, place.offset_bytes + places[i], i % 8);
    EXPECT_EQ(rig.check(key, kStored).code(), Errc::corrupt) << "byte " << places[i];
  }
  const auto report = rig.run(rig.drive().scrub(0));
  ASSERT_TRUE(report);
  EXPECT_EQ(report->records, places.size());
  EXPECT_EQ(report->damaged, places.size());
}

TEST(DriveFault, ServesTheNewCopyOnceADamagedRecordWasAppendedAgain) {
  DriveRig rig(test_seed());
  ASSERT_TRUE(rig.open());
  ASSERT_TRUE(rig.append_and_sync(key_of(1), kSmall));
  const auto place = rig.place_of(key_of(1));
  rig.disk().flip_bit(place.path, place.offset_bytes + kPageBytes, 0);
  ASSERT_FALSE(rig.check(key_of(1), kSmall));
  ASSERT_TRUE(rig.append_and_sync(key_of(1), kSmall));
  EXPECT_TRUE(rig.check(key_of(1), kSmall));
  rig.crash();
  ASSERT_TRUE(rig.open());
  EXPECT_TRUE(rig.check(key_of(1), kSmall));
  ASSERT_TRUE(rig.stop());
  rig.delete_index();
  ASSERT_TRUE(rig.open());
  EXPECT_TRUE(rig.check(key_of(1), kSmall));
}

TEST(DriveFault, DropsATailThatIsTornAndKeepsWhatWasSyncedBehindAGap) {
  DriveRig rig(test_seed());
  ASSERT_TRUE(rig.open());
  ASSERT_TRUE(rig.append_and_sync(key_of(1), kSmall));
  // A record whose write the drive forgot, between two that were synced.
  rig.disk().inject({.operation = Operation::write, .path_part = ".seg", .fault = Fault::lose});
  ASSERT_TRUE(rig.append(key_of(2), kChunkBytesMax));
  ASSERT_TRUE(rig.append_and_sync(key_of(3), kSmall));
  rig.crash();
  rig.delete_index();
  ASSERT_TRUE(rig.open());
  EXPECT_TRUE(rig.check(key_of(1), kSmall));
  EXPECT_EQ(rig.check(key_of(2), kChunkBytesMax).code(), Errc::not_found);
  EXPECT_TRUE(rig.check(key_of(3), kSmall));
}

TEST(DriveFault, TakesNoSpaceAsFullAndNotAsBroken) {
  DriveRig rig(test_seed());
  ASSERT_TRUE(rig.open());
  ASSERT_TRUE(rig.append_and_sync(key_of(100), kSmall)) << "the segment has been begun: the next write is a record's";
  rig.disk().inject(
      {.operation = Operation::write, .path_part = ".seg", .fault = Fault::fail, .code = Errc::drive_full});
  EXPECT_EQ(rig.append(key_of(1), kSmall).code(), Errc::drive_full);
  EXPECT_FALSE(rig.drive().fenced());
  EXPECT_TRUE(rig.append_and_sync(key_of(2), kSmall));
  rig.crash();
  ASSERT_TRUE(rig.open());
  EXPECT_TRUE(rig.check(key_of(2), kSmall));
}

TEST(DriveFault, IsNoneWhenAnEpochFindsNoSpaceButTheReserve) {
  DriveRig rig(test_seed());
  ASSERT_TRUE(rig.open());
  const std::string reserve = std::string(DriveRig::kDirectory) + "/" + kReserveFile;
  const auto has_reserve = [&] { return bool(rig.run(rig.disk().read_small(reserve))); };
  ASSERT_TRUE(rig.eventually(has_reserve));
  // Neither the epoch nor, after it, another reserve finds any.
  for (const char* file : {kEpochsFile, kReserveFile}) {
    rig.disk().inject(
        {.operation = Operation::replace_small, .path_part = file, .fault = Fault::fail, .code = Errc::drive_full});
  }
  EXPECT_TRUE(rig.run(rig.drive().raise_epoch(SetId{1}, SetEpoch{9})));
  EXPECT_FALSE(has_reserve()) << "it was given up";
  EXPECT_FALSE(rig.drive().fenced());
  rig.crash();
  rig.disk().clear_injections();
  ASSERT_TRUE(rig.open());
  EXPECT_EQ(rig.append(key_of(1), kSmall).code(), Errc::stale_epoch) << "the epoch was kept";
  EXPECT_TRUE(rig.eventually(has_reserve)) << "taken again";
}

TEST(DriveFault, IsNoneWhenTheProcessHasNoDescriptorLeft) {
  DriveRig rig(test_seed());
  // Its first segment can't be begun, nor its first epoch be kept.
  rig.disk().inject(
      {.operation = Operation::write, .path_part = ".seg", .fault = Fault::fail, .code = Errc::slow_down});
  rig.disk().inject(
      {.operation = Operation::replace_small, .path_part = kEpochsFile, .fault = Fault::fail, .code = Errc::slow_down});
  ASSERT_TRUE(rig.open());
  EXPECT_TRUE(rig.eventually([&rig] { return bool(rig.append_and_sync(key_of(1), kSmall)); }));
  EXPECT_TRUE(rig.run(rig.drive().raise_epoch(SetId{1}, SetEpoch{9})));
  EXPECT_FALSE(rig.drive().fenced());
  rig.crash();
  ASSERT_TRUE(rig.open());
  EXPECT_EQ(rig.append(key_of(2), kSmall).code(), Errc::stale_epoch) << "the epoch was kept";
}

TEST(DriveFault, RefusesAHeaderOfANewerVersionRatherThanRecycleIt) {
  DriveRig rig(test_seed());
  ASSERT_TRUE(rig.open());
  ASSERT_TRUE(rig.append_and_sync(key_of(1), kSmall));
  const auto place = rig.place_of(key_of(1));
  auto bytes = rig.disk().content(place.path, 0, kPageBytes);
  SegmentHeader header;
  std::memcpy(&header, bytes.data(), sizeof header);
  header.version = kSegmentVersion + 1;
  seal_page(header);
  rig.disk().overwrite(place.path, 0, std::as_bytes(std::span(&header, 1)));
  rig.crash();
  const unsigned by_io_threads = index_files_closed[0];
  const unsigned by_others = index_files_closed[1];
  EXPECT_EQ(rig.open().code(), Errc::unsupported_version);
  EXPECT_EQ(index_files_closed[0], by_io_threads) << "that may take the drive";
  EXPECT_GT(index_files_closed[1], by_others);
}

TEST(DriveFault, SurvivesTheLossOfEitherCopyOfASegmentHeader) {
  for (const std::uint64_t copy : {0U, 1U}) {
    for (const bool readable : {true, false}) {
      SCOPED_TRACE("copy " + std::to_string(copy) + (readable ? "" : " can't be read"));
      DriveRig rig(test_seed());
      ASSERT_TRUE(rig.open());
      ASSERT_TRUE(rig.append_and_sync(key_of(1), kSmall));
      const std::string segment = rig.place_of(key_of(1)).path;
      rig.crash();
      if (readable) rig.disk().flip_bit(segment, copy * kPageBytes + 40, 3);
      if (!readable) rig.disk().make_unreadable(segment, copy * kPageBytes);
      rig.delete_index();
      ASSERT_TRUE(rig.open());
      EXPECT_TRUE(rig.check(key_of(1), kSmall));
    }
  }
}

void make_header_unreadable(DriveRig& rig, const std::string& segment) {
  for (const std::uint64_t copy : {0U, 1U}) rig.disk().make_unreadable(segment, copy * kPageBytes);
}

TEST(DriveFault, GoesByTheIndexWhereNoCopyOfASegmentHeaderCanBeRead) {
  DriveRig rig(test_seed());
  ASSERT_TRUE(rig.open());
  ASSERT_TRUE(rig.append_and_sync(key_of(1), kSmall));
  make_header_unreadable(rig, rig.place_of(key_of(1)).path);
  rig.crash();
  ASSERT_TRUE(rig.open());
  EXPECT_TRUE(rig.check(key_of(1), kSmall));
}

TEST(DriveFault, CostsOneSegmentWhereItsHeaderCantBeReadAndTheIndexIsLost) {
  DriveRig rig(test_seed());
  ASSERT_TRUE(rig.open());
  for (std::uint64_t i = 0; i < 8; ++i) ASSERT_TRUE(rig.append_and_sync(key_of(i), kLarge));
  make_header_unreadable(rig, rig.place_of(key_of(0)).path);
  rig.crash();
  rig.delete_index();
  ASSERT_TRUE(rig.open());
  EXPECT_EQ(rig.check(key_of(0), kLarge).code(), Errc::not_found);
  EXPECT_TRUE(rig.check(key_of(7), kLarge));
}

TEST(DriveFault, IsNoneWhenTheOldHeaderOfASegmentThatIsTakenAgainCantBeRead) {
  DriveRig rig(test_seed());
  ASSERT_TRUE(rig.open());
  std::vector<ExtentId> all;
  for (std::uint64_t i = 0; i < 14; ++i) {
    ASSERT_TRUE(rig.append_and_sync(key_of(i), kLarge));
    all.push_back(key_of(i).extent);
  }
  const std::string segment = rig.place_of(key_of(0)).path;
  ASSERT_TRUE(rig.run(rig.drive().remove(all)));
  ASSERT_TRUE(rig.eventually([&rig] { return rig.drive().stats().segments_recycled >= 1; }));
  make_header_unreadable(rig, segment);
  std::uint64_t next = 100;
  do {
    ASSERT_TRUE(rig.append_and_sync(key_of(next), kLarge)) << next;
    ASSERT_LT(next, 200U);
  } while (rig.place_of(key_of(next++)).path != segment);
  EXPECT_FALSE(rig.drive().fenced());
}

TEST(DriveFault, TellsThatItsIndexWasRebuiltUntilThatIsNoted) {
  DriveRig rig(test_seed());
  ASSERT_TRUE(rig.open());
  EXPECT_FALSE(rig.drive().stats().rebuilt) << "it is new";
  ASSERT_TRUE(rig.append_and_sync(key_of(1), kSmall));
  ASSERT_TRUE(rig.stop());
  rig.delete_index();
  for (int start = 0; start < 2; ++start) {
    ASSERT_TRUE(rig.open());
    EXPECT_TRUE(rig.drive().stats().rebuilt) << start;
    ASSERT_TRUE(rig.stop());
  }
  ASSERT_TRUE(rig.open());
  ASSERT_TRUE(rig.run(rig.drive().rebuild_noted()));
  ASSERT_TRUE(rig.stop());
  ASSERT_TRUE(rig.open());
  EXPECT_FALSE(rig.drive().stats().rebuilt);
}

Result<std::vector<ExtentId>> list_all(DriveRig& rig) {
  std::vector<ExtentId> extents;
  RecordKey after{};
  for (;;) {
    const auto page = rig.run(rig.drive().list(after, 100));
    if (!page) return page.error();
    if (page->empty()) return extents;
    for (const RecordInfo& record : *page) extents.push_back(record.key.extent);
    after = page->back().key;
  }
}

TEST(DriveFault, HasAnIndexRebuiltInWhichOneBlockIsDamaged) {
  constexpr std::uint64_t kRecords = 1'000;
  for (const unsigned percent : {100U, 50U}) {
    SCOPED_TRACE(percent);
    DriveRig rig(test_seed(), {.segment_bytes = 64ULL << 20});
    ASSERT_TRUE(rig.open());
    for (std::uint64_t i = 0; i < kRecords; ++i) ASSERT_TRUE(rig.append(key_of(i), 4096));
    ASSERT_TRUE(rig.stop());
    rig.damage_index(percent);
    ASSERT_TRUE(rig.open());
    auto listed = list_all(rig);
    if (percent < 100) {
      // A start reads the last block only: that is where the rows of segments are.
      EXPECT_EQ(listed.code(), Errc::corrupt);
      ASSERT_TRUE(rig.stop());
      ASSERT_TRUE(rig.open());
      listed = list_all(rig);
    }
    ASSERT_TRUE(listed) << listed.error().detail;
    EXPECT_EQ(listed->size(), kRecords);
    EXPECT_TRUE(rig.run(rig.drive().remove(*listed)));
    EXPECT_TRUE(list_all(rig)->empty());
    ASSERT_TRUE(rig.stop());
    ASSERT_TRUE(rig.open());
    EXPECT_TRUE(list_all(rig)->empty()) << "it was rebuilt once more, and that brings back what was removed";
  }
}

}  // namespace drive_fault_test
}  // namespace
}  // namespace firn::volume
