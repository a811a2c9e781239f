// A drive whose file system others have filled: it is a healthy one, and serves again when there is space.

#include <gtest/gtest.h>

#include <cstdio>
#include <map>
#include <random>
#include <set>

#include "drive_rig.h"
#include "shard/drive_format.h"

namespace firn::volume {
namespace {
namespace drive_full_test {

constexpr std::uint32_t kSmall = 8 << 10;
using Fault = SimDisk::Fault;
using Operation = SimDisk::Operation;

/// RocksDB takes nothing more once a flush found no space.
void fill(DriveRig& rig) {
  rig.give_index_space(false);
  ASSERT_EQ(rig.run(rig.drive().sync_index()).code(), Errc::drive_full);
}

/// Any index change first writes the pending one.
bool make_space(DriveRig& rig) {
  rig.give_index_space(true);
  return rig.eventually([&rig] { return bool(rig.run(rig.drive().remove({}))); });
}

TEST(FullLocalDrive, RefusesChangesAndServesAgainByItself) {
  DriveRig rig(test_seed());
  ASSERT_TRUE(rig.open());
  ASSERT_TRUE(rig.append_and_sync(key_of(1), kSmall));
  ASSERT_TRUE(rig.append(key_of(2), kSmall));
  ASSERT_NO_FATAL_FAILURE(fill(rig));
  EXPECT_TRUE(rig.run(rig.drive().sync())) << "what was appended is safe without the index";
  EXPECT_EQ(rig.append(key_of(3), kSmall).code(), Errc::drive_full);
  EXPECT_EQ(rig.run(rig.drive().remove({key_of(1).extent})).code(), Errc::drive_full);
  for (const std::uint64_t i : {1, 2}) EXPECT_TRUE(rig.check(key_of(i), kSmall)) << i;
  EXPECT_EQ(rig.run(rig.drive().list({}, 10))->size(), 2U);
  rig.give_index_space(true);
  EXPECT_TRUE(rig.eventually([&rig] { return bool(rig.append_and_sync(key_of(3), kSmall)); })) << "nobody else asked";
  EXPECT_TRUE(rig.run(rig.drive().remove({key_of(1).extent})));
  EXPECT_TRUE(rig.fences().empty());
  ASSERT_TRUE(rig.stop());
  ASSERT_TRUE(rig.open());
  EXPECT_EQ(rig.check(key_of(1), kSmall).code(), Errc::not_found);
  for (const std::uint64_t i : {2, 3}) EXPECT_TRUE(rig.check(key_of(i), kSmall)) << i;
}

TEST(FullLocalDrive, IsScannedAfterAStopThatFoundNoSpace) {
  DriveRig rig(test_seed());
  ASSERT_TRUE(rig.open());
  ASSERT_TRUE(rig.append_and_sync(key_of(1), kSmall));
  ASSERT_TRUE(rig.append(key_of(2), kSmall));
  ASSERT_NO_FATAL_FAILURE(fill(rig));
  ASSERT_TRUE(rig.run(rig.drive().sync()));
  EXPECT_EQ(rig.stop().code(), Errc::drive_full);
  rig.give_index_space(true);
  ASSERT_TRUE(rig.open());
  for (const std::uint64_t i : {1, 2}) EXPECT_TRUE(rig.check(key_of(i), kSmall)) << i;
}

TEST(FullLocalDrive, CountsARemovalOnceThatFoundNoSpaceAtFirst) {
  DriveRig rig(test_seed());
  rig.options().rewrite_bytes_per_second = 0;
  ASSERT_TRUE(rig.open());
  for (std::uint64_t i = 0; i < 14; ++i) ASSERT_TRUE(rig.append_and_sync(key_of(i), kLarge));
  ASSERT_NO_FATAL_FAILURE(fill(rig));
  std::vector<ExtentId> removed;
  for (std::uint64_t i = 1; i <= 4; ++i) removed.push_back(key_of(i).extent);
  for (int tries = 0; tries < 3; ++tries) EXPECT_EQ(rig.run(rig.drive().remove(removed)).code(), Errc::drive_full);
  ASSERT_TRUE(make_space(rig));
  EXPECT_TRUE(rig.run(rig.drive().remove(removed)));
  // Counted twice, these would be more than the first segment has, and it would be used again.
  for (std::uint64_t i = 100; i < 150; ++i) ASSERT_TRUE(rig.append_and_sync(key_of(i), kLarge));
  for (const std::uint64_t i : {0, 5, 6}) EXPECT_TRUE(rig.check(key_of(i), kLarge)) << i;
}

TEST(FullLocalDrive, KeepsAnEpochWhenThereIsSpace) {
  DriveRig rig(test_seed());
  ASSERT_TRUE(rig.open());
  rig.disk().inject({.operation = Operation::replace_small,
                     .path_part = kEpochsFile,
                     .fault = Fault::fail,
                     .code = Errc::drive_full,
                     .count = 1'000'000});
  for (int tries = 0; tries < 2; ++tries) {
    EXPECT_EQ(rig.run(rig.drive().raise_epoch(SetId{1}, SetEpoch{9})).code(), Errc::drive_full) << "it is not kept yet";
  }
  EXPECT_EQ(rig.append(key_of(1), kSmall).code(), Errc::stale_epoch);
  rig.disk().clear_injections();
  const std::string epochs = std::string(DriveRig::kDirectory) + "/" + kEpochsFile;
  EXPECT_TRUE(rig.eventually([&] { return bool(rig.run(rig.disk().read_small(epochs))); })) << "nobody asked again";
  EXPECT_TRUE(rig.fences().empty());
  rig.crash();
  ASSERT_TRUE(rig.open());
  EXPECT_EQ(rig.append(key_of(1), kSmall).code(), Errc::stale_epoch);
}

/// Random operations on a drive whose index has space only intermittently.
struct Life {
  DriveRig& rig;
  std::mt19937_64& random;
  std::uint64_t next = 1;
  std::set<std::uint64_t> appended{};
  std::set<std::uint64_t> kept{};
  std::set<std::uint64_t> removed{};

  static std::uint32_t bytes_of(std::uint64_t counter) { return counter % 5 == 0 ? kLarge : kSmall; }

  void append() {
    const auto done = rig.append(key_of(next), bytes_of(next));
    ASSERT_TRUE(done || done.code() == Errc::drive_full);
    if (done) appended.insert(next++);
  }
  void sync() {
    ASSERT_TRUE(rig.run(rig.drive().sync()));
    kept.merge(appended);
  }
  void remove() {
    auto victim = kept.lower_bound(random() % next);
    if (victim == kept.end()) return;
    const std::uint64_t counter = *victim;
    kept.erase(victim);
    const auto done = rig.run(rig.drive().remove({key_of(counter).extent}));
    ASSERT_TRUE(done || done.code() == Errc::drive_full);
    if (done) removed.insert(counter);
  }
  void go_on(int steps) {
    for (int step = 0; step < steps && !::testing::Test::HasFatalFailure(); ++step) {
      const std::uint64_t dice = random() % 100;
      if (dice < 3) {
        rig.give_index_space(false);
        (void)rig.run(rig.drive().sync_index());
      } else if (dice < 8) {
        ASSERT_TRUE(make_space(rig));
      } else if (dice < 60) {
        append();
      } else if (dice < 75) {
        sync();
      } else {
        remove();
      }
    }
  }
  void check() {
    for (const std::uint64_t i : kept) {
      const auto found = rig.check(key_of(i), bytes_of(i));
      ASSERT_TRUE(found) << "record " << i << ": " << found.error().detail;
    }
    for (const std::uint64_t i : removed) ASSERT_EQ(rig.check(key_of(i), 0).code(), Errc::not_found) << "record " << i;
  }
};

TEST(FullLocalDrive, LosesNothingWhereSpaceComesAndGoes) {
  const std::uint64_t seed = test_seed();
  std::printf("seed %llu\n", static_cast<unsigned long long>(seed));
  std::mt19937_64 random(seed);
  DriveRig rig(seed, {.disk_bytes = 128ULL << 20});
  rig.options().rewrite_bytes_per_second = 0;
  Life life{.rig = rig, .random = random};
  for (int round = 0; round < 10; ++round) {
    SCOPED_TRACE("seed " + std::to_string(seed) + " round " + std::to_string(round));
    ASSERT_TRUE(rig.open());
    ASSERT_NO_FATAL_FAILURE(life.check());
    ASSERT_NO_FATAL_FAILURE(life.go_on(300));
    ASSERT_FALSE(rig.drive().fenced());
    if (round % 2 == 0) {
      // A removal that was not confirmed as durable may be lost.
      life.removed.clear();
      life.appended.clear();
      rig.give_index_space(false);  // Also ends a running recovery.
      rig.crash();
      rig.give_index_space(true);
      continue;
    }
    ASSERT_TRUE(make_space(rig));
    ASSERT_NO_FATAL_FAILURE(life.sync());
    ASSERT_NO_FATAL_FAILURE(life.check());
    ASSERT_TRUE(rig.eventually([&rig] { return bool(rig.run(rig.drive().sync_index())); }));
    // RocksDB may still remember that it found no space.
    const auto stopped = rig.stop();
    ASSERT_TRUE(stopped || stopped.code() == Errc::drive_full);
    if (!stopped) life.removed.clear();
  }
}

}  // namespace drive_full_test
}  // namespace
}  // namespace firn::volume
