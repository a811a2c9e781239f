// Power loss and kills at every point of a drive's life (docs/internals/faults.md).

#include <gtest/gtest.h>

#include <cstdio>
#include <cstring>
#include <map>
#include <set>

#include "drive_rig.h"
#include "shard/segment_format.h"

namespace firn::volume {
namespace {

/// The records that a drive's client may expect to find.
class Ledger {
 public:
  void appended(std::uint64_t counter, std::uint32_t stored_bytes) { unsynced_[counter] = stored_bytes; }
  void synced() {
    kept_.insert(unsynced_.begin(), unsynced_.end());
    unsynced_.clear();
  }
  void removed(std::uint64_t counter) {
    kept_.erase(counter);
    unsynced_.erase(counter);
    removing_.insert(counter);
  }
  void removals_synced() {
    gone_.insert(removing_.begin(), removing_.end());
    removing_.clear();
  }
  void restarted() { unsynced_.clear(), removing_.clear(); }
  void returned(std::uint64_t counter) { gone_.erase(counter); }

  const std::map<std::uint64_t, std::uint32_t>& kept() const { return kept_; }
  const std::set<std::uint64_t>& gone() const { return gone_; }

 private:
  std::map<std::uint64_t, std::uint32_t> unsynced_;
  std::map<std::uint64_t, std::uint32_t> kept_;
  std::set<std::uint64_t> removing_;
  std::set<std::uint64_t> gone_;
};

/// Appends, syncs and removes at random until the drive fails. False when nothing failed.
bool work_until_failure(DriveRig& rig, Ledger& ledger, std::mt19937_64& random, std::uint64_t& next, int steps) {
  for (int step = 0; step < steps; ++step) {
    const std::uint64_t dice = random() % 100;
    if (dice < 70) {
      const auto stored = static_cast<std::uint32_t>(random() % 64 == 0 ? kChunkBytesMax : random() % 32 * kBlockBytes);
      if (!rig.append(key_of(next), stored)) return true;
      ledger.appended(next++, stored);
    } else if (dice < 90) {
      if (!rig.run(rig.drive().sync())) return true;
      ledger.synced();
    } else if (!ledger.kept().empty()) {
      auto victim = ledger.kept().lower_bound(random() % next);
      if (victim == ledger.kept().end()) victim = ledger.kept().begin();
      const std::uint64_t counter = victim->first;
      ledger.removed(counter);
      if (!rig.run(rig.drive().remove({key_of(counter).extent}))) return true;
      if (dice >= 97) {
        if (!rig.run(rig.drive().sync_index())) return true;
        ledger.removals_synced();
      }
    }
  }
  return false;
}

void expect_ledger(DriveRig& rig, const Ledger& ledger) {
  for (const auto& [counter, stored] : ledger.kept()) {
    const auto found = rig.check(key_of(counter), stored);
    ASSERT_TRUE(found) << "record " << counter << ": " << found.error().detail;
  }
  for (const std::uint64_t counter : ledger.gone()) {
    ASSERT_EQ(rig.run(rig.drive().read(key_of(counter), {0, 0})).code(), Errc::not_found) << "record " << counter;
  }
}

/// A record that was removed while a rewrite copied it can return from that copy. The drive must then report its lease.
void excuse_returned_copies(DriveRig& rig, Ledger& ledger) {
  const std::set<std::uint64_t> gone = ledger.gone();
  for (const std::uint64_t counter : gone) {
    if (!rig.run(rig.drive().read(key_of(counter), {0, 0}))) continue;
    EXPECT_EQ(rig.drive().stats().recovered_from, key_of(counter).extent.lease) << "record " << counter;
    ledger.returned(counter);
  }
}

enum class Crash : std::uint8_t { power, process };

void crash_again_and_again(std::uint64_t seed, Crash what, int rounds) {
  std::printf("seed %llu\n", static_cast<unsigned long long>(seed));
  DriveRig rig(seed, {.disk_bytes = 256ULL << 20});
  rig.options().rewrite_bytes_per_second = 0;
  std::mt19937_64 random(seed);
  Ledger ledger;
  std::uint64_t next = 1;
  bool rewrote = false;
  for (int round = 0; round < rounds; ++round) {
    SCOPED_TRACE("seed " + std::to_string(seed) + " round " + std::to_string(round));
    const auto opened = rig.open();
    ASSERT_TRUE(opened) << opened.error().detail;
    if (rewrote) excuse_returned_copies(rig, ledger);
    ASSERT_NO_FATAL_FAILURE(expect_ledger(rig, ledger));
    if (what == Crash::power) rig.disk().cut_power_after(random() % 120);
    work_until_failure(rig, ledger, random, next, 100);
    rewrote = rig.drive().stats().rewritten_bytes > 0;
    if (what == Crash::process) {
      rig.kill();
    } else {
      rig.crash();
    }
    ledger.restarted();
    // Power may also fail while a start recovers.
    if (what == Crash::power && round % 3 == 2) {
      rig.disk().cut_power_after(random() % 12);
      (void)rig.open();
      rig.crash();
    }
  }
}

TEST(DriveCrash, LosesNothingThatWasSyncedWherePowerFails) { crash_again_and_again(test_seed(), Crash::power, 40); }

TEST(DriveCrash, LosesNothingThatWasSyncedWhenTheProcessIsKilled) {
  crash_again_and_again(test_seed() + 1, Crash::process, 20);
}

TEST(DriveCrash, SurvivesEachCutOfAShortLife) {
  // Every change to the disk of one short life is the last one once.
  const std::uint64_t seed = test_seed() + 2;
  std::printf("seed %llu\n", static_cast<unsigned long long>(seed));
  for (std::uint64_t cut = 0; cut < 60; ++cut) {
    SCOPED_TRACE("seed " + std::to_string(seed) + " cut " + std::to_string(cut));
    DriveRig rig(seed);
    Ledger ledger;
    std::mt19937_64 random(seed);
    std::uint64_t next = 1;
    rig.disk().cut_power_after(cut);
    if (rig.open()) work_until_failure(rig, ledger, random, next, 60);
    rig.crash();
    const auto opened = rig.open();
    ASSERT_TRUE(opened) << opened.error().detail;
    ASSERT_NO_FATAL_FAILURE(expect_ledger(rig, ledger));
    ASSERT_TRUE(rig.append_and_sync(key_of(1'000'000), 8192));
  }
}

TEST(DriveCrash, LeavesNoFreeSegmentToBeLookedAt) {
  constexpr std::uint32_t kStored = 512 << 10;
  constexpr std::uint64_t kRecords = 40;  // Seven to a segment.
  DriveRig rig(test_seed());
  rig.options().rewrite_bytes_per_second = 0;
  ASSERT_TRUE(rig.open());
  std::vector<ExtentId> extents;
  for (std::uint64_t i = 0; i < kRecords; ++i) {
    ASSERT_TRUE(rig.append_and_sync(key_of(i), kStored));
    extents.push_back(key_of(i).extent);
  }
  extents.pop_back();
  ASSERT_TRUE(rig.run(rig.drive().remove(extents)));
  ASSERT_TRUE(rig.eventually([&rig] { return rig.drive().stats().segments_recycled >= 5; }));
  rig.crash();
  rig.disk().inject({.operation = SimDisk::Operation::read, .path_part = "00000003.seg", .count = 1'000'000});
  ASSERT_TRUE(rig.open());
  rig.disk().clear_injections();
  EXPECT_TRUE(rig.check(key_of(kRecords - 1), kStored));
}

/// Waits until the summary of a full segment is on the disk.
bool sealed(DriveRig& rig, const std::string& segment) {
  const std::uint64_t at = DriveRig::Options().segment_bytes - kPageBytes;
  const bool written = rig.eventually([&] {
    const auto footer = rig.disk().content(segment, at, sizeof kFooterMagic);
    return std::memcmp(footer.data(), &kFooterMagic, sizeof kFooterMagic) == 0;
  });
  rig.let_it_run();  // It is synced, too.
  return written;
}

TEST(DriveCrash, LosesNothingThatIsAppendedToASegmentThatWasSealedBefore) {
  DriveRig rig(test_seed());
  // The first record of the second segment, behind its header, never gets there.
  rig.disk().inject(
      {.operation = SimDisk::Operation::write, .path_part = "00000001.seg", .fault = SimDisk::Fault::lose, .skip = 1});
  ASSERT_TRUE(rig.open());
  for (std::uint64_t i = 0; i < 8; ++i) ASSERT_TRUE(rig.append_and_sync(key_of(i), kLarge));
  const std::string segment = rig.place_of(key_of(0)).path;
  ASSERT_TRUE(sealed(rig, segment));
  rig.crash();
  ASSERT_TRUE(rig.open());
  EXPECT_EQ(rig.check(key_of(7), kLarge).code(), Errc::not_found);
  ASSERT_TRUE(rig.append_and_sync(key_of(100), 4096));
  ASSERT_EQ(rig.place_of(key_of(100)).path, segment);
  rig.crash();
  rig.delete_index();
  ASSERT_TRUE(rig.open());
  EXPECT_TRUE(rig.check(key_of(100), 4096));
}

TEST(DriveCrash, KeepsTheRepairedCopyOfARecordThatRewritingHadMoved) {
  for (const bool index_lost : {false, true}) {
    SCOPED_TRACE(index_lost ? "without its index" : "with its index");
    DriveRig rig(test_seed());
    rig.options().rewrite_bytes_per_second = 0;
    ASSERT_TRUE(rig.open());
    std::vector<ExtentId> removed;
    for (std::uint64_t i = 0; i <= 70; ++i) {
      ASSERT_TRUE(rig.append_and_sync(key_of(i), kLarge));
      if (i % 7 != 0) removed.push_back(key_of(i).extent);
    }
    // The live records of ten segments fill one segment that is newer than the client segment, and part of another.
    ASSERT_TRUE(rig.run(rig.drive().remove(removed)));
    ASSERT_TRUE(rig.eventually([&rig] { return rig.drive().stats().segments_recycled >= 10; }));
    const auto moved = rig.place_of(key_of(0));
    ASSERT_TRUE(sealed(rig, moved.path));
    rig.disk().flip_bit(moved.path, moved.offset_bytes + kPageBytes, 1);
    ASSERT_TRUE(rig.append_and_sync(key_of(0), kLarge));
    ASSERT_EQ(rig.place_of(key_of(0)).path, rig.place_of(key_of(70)).path);
    rig.kill();
    if (index_lost) rig.delete_index();
    ASSERT_TRUE(rig.open());
    EXPECT_TRUE(rig.check(key_of(0), kLarge));
  }
}

TEST(DriveCrash, ReportsTheLeaseOfARemovedRecordThatReturnsFromARewrite) {
  DriveRig rig(test_seed());
  rig.options().rewrite_bytes_per_second = 1;  // The rewrite rests for days after its first copy.
  ASSERT_TRUE(rig.open());
  RecordKey copied = key_of(0);
  copied.extent.lease = LeaseId{3};
  ASSERT_TRUE(rig.append_and_sync(copied, kLarge));
  std::vector<ExtentId> neighbours;
  for (std::uint64_t i = 1; i <= 7; ++i) {
    ASSERT_TRUE(rig.append_and_sync(key_of(i), kLarge));
    if (i < 7) neighbours.push_back(key_of(i).extent);
  }
  ASSERT_TRUE(rig.run(rig.drive().remove(neighbours)));
  ASSERT_TRUE(rig.eventually([&rig] { return rig.drive().stats().rewritten_bytes > 0; }));

  // The copy is written, but the index does not know it. So the removal does not reach it.
  ASSERT_TRUE(rig.run(rig.drive().remove({copied.extent})));
  ASSERT_TRUE(rig.run(rig.drive().sync_index()));
  ASSERT_EQ(rig.check(copied, kLarge).code(), Errc::not_found);
  ASSERT_EQ(rig.drive().stats().recovered_from, std::nullopt);
  for (const char* start : {"the start that finds the copy", "the next start"}) {
    SCOPED_TRACE(start);
    rig.kill();
    ASSERT_TRUE(rig.open());
    EXPECT_TRUE(rig.check(copied, kLarge));
    EXPECT_EQ(rig.drive().stats().recovered_from, copied.extent.lease) << "no sweep would remove it again";
    for (const ExtentId& extent : neighbours) {
      EXPECT_EQ(rig.check(key_of(extent.counter), kLarge).code(), Errc::not_found) << "it was never copied";
    }
  }
}

TEST(DriveCrash, LosesNothingWhenTheIndexIsLostToo) {
  const std::uint64_t seed = test_seed() + 3;
  std::printf("seed %llu\n", static_cast<unsigned long long>(seed));
  for (int life = 0; life < 10; ++life) {
    DriveRig rig(seed + static_cast<std::uint64_t>(life));
    std::mt19937_64 random(seed);
    Ledger ledger;
    std::uint64_t next = 1;
    ASSERT_TRUE(rig.open());
    rig.disk().cut_power_after(random() % 200);
    work_until_failure(rig, ledger, random, next, 200);
    rig.crash();
    rig.delete_index();
    const auto opened = rig.open();
    ASSERT_TRUE(opened) << opened.error().detail;
    for (const auto& [counter, stored] : ledger.kept()) ASSERT_TRUE(rig.check(key_of(counter), stored)) << counter;
  }
}

}  // namespace
}  // namespace firn::volume
