#include "firn/cluster/rebalance/mover.h"

#include <gtest/gtest.h>

#include <algorithm>
#include <atomic>
#include <boost/asio/post.hpp>
#include <map>
#include <mutex>
#include <span>
#include <thread>

#include "fake_cluster.h"
#include "firn/base/wait_on.h"
#include "firn/placement/map_lookup.h"
#include "map_metadata.h"

namespace firn::server {
namespace {

using volume::testing::extent_id;
using volume::testing::FakeCluster;
using volume::testing::FakeDrive;

constexpr DriveIndex kFrom{0}, kTo{6};

/// It needs every extent.
class MovingMetadata final : public MapMetadata {
 public:
  using MapMetadata::MapMetadata;
  /// All extents have holders. Nothing is listed of those without.
  std::atomic<bool> committed = true;
  std::atomic<std::size_t> marks = 0;  ///< Calls of mark_missing.
  /// Before the list of what is degraded is read, once.
  std::function<void()> before_degraded;

  Task<std::vector<bool>> needed(std::vector<ExtentId> extents) override {
    co_return std::vector<bool>(extents.size(), true);
  }
  Task<std::vector<metadata::DegradedExtent>> list_degraded(ExtentId after, std::size_t limit) override {
    if (const auto hook = std::exchange(before_degraded, nullptr)) hook();
    std::vector<metadata::DegradedExtent> page;
    for (const auto& [extent, shards] : missing()) {
      if (extent > after && page.size() < limit) page.push_back({.extent = extent, .missing = shards});
    }
    co_return page;
  }
  Task<> mark_missing(std::vector<metadata::DegradedExtent> extents) override {
    const std::lock_guard lock(mutex_);
    for (const auto& extent : extents) {
      if (committed) missing_[extent.extent] |= extent.missing;
    }
    ++marks;
    co_return Unit{};
  }
  std::map<ExtentId, std::uint32_t> missing() const {
    const std::lock_guard lock(mutex_);
    return missing_;
  }

 private:
  mutable std::mutex mutex_;
  std::map<ExtentId, std::uint32_t> missing_;
};

/// As FakeCluster's, and a seventh drive that shard 0 moves to.
metadata::MapRecord moving_map(const volume::ClusterMap& from) {
  metadata::MapRecord map{.version = from.version, .cluster = from.cluster};
  for (const auto& [index, drive] : from.drives) map.drives.push_back({index, drive.uuid, drive.domain, false});
  Uuid seventh;
  seventh.bytes.fill(7);
  map.drives.push_back({kTo, seventh, "drive-7", false});
  const auto& set = from.sets.begin()->second;
  map.sets.push_back({set.id, set.epoch, set.shape.data, set.shape.parity, set.members, true});
  MapChange change(std::move(map));
  change.begin_move(set.id, 0, kTo);
  return *change.finish();
}

/// One record, as if it had been written under that epoch.
Task<> copy(FakeDrive& from, FakeDrive& to, volume::RecordKey key, SetEpoch epoch) {
  CO_TRY_LET(const auto records, co_await from.list({}, 1));
  CO_TRY_LET(auto read, co_await from.read(key, {0, records.front().stored_bytes}));
  auto& header = read.header();
  header.set_epoch = epoch.value;
  co_return co_await to.append({.key = key,
                                .set = records.front().set,
                                .set_epoch = epoch,
                                .shape = volume::testing::kFourPlusTwo,
                                .extent_bytes = header.extent_bytes,
                                .chunk_bytes = header.chunk_bytes,
                                .owner_bucket = BucketId{header.owner_bucket},
                                .record = read.memory.span()});
}

struct Moving : ::testing::Test {
  explicit Moving(Mover::Options options = {}) : options_(options) {}

  const Mover::Options options_;
  FakeCluster cluster;
  std::shared_ptr<FakeDrive> target = std::make_shared<FakeDrive>(kTo);
  std::shared_ptr<FakeDrive> own_source;  // Null: it is another node's.
  std::atomic<std::size_t> removed = 0;
  MovingMetadata metadata{moving_map(cluster.map())};
  MapKeeper keeper{{.runtime = cluster.runtime(),
                    .metadata = metadata,
                    .volumes = cluster.client(),
                    .drive = [](DriveIndex) { return nullptr; },
                    .drive_lost = [](DriveIndex) -> boost::asio::awaitable<void> { co_return; }}};
  Mover mover{
      {.runtime = cluster.runtime(),
       .metadata = metadata,
       .keeper = keeper,
       .own = [this](DriveIndex drive) { return drive == kTo ? target : own_source; },
       .remove_left = [this](DriveIndex, std::vector<volume::RecordKey> keys, SetEpoch) { return remove(keys.size()); },
       .find = [this](DriveIndex drive) { return drive == kTo ? target : cluster.shared_drive(drive.value); }},
      options_};

  Task<> remove(std::size_t records) {
    removed += records;
    co_return Unit{};
  }
  void run(boost::asio::awaitable<void> work) { wait_on(cluster.runtime().io(0), std::move(work)); }
  void start(std::function<void(MapChange&)> changes = [](MapChange&) {}) {
    ASSERT_TRUE(cluster.run(keeper.start(metadata.map(), std::move(changes))));
    boost::asio::post(cluster.runtime().io(0), [this] { mover.start(); });
  }
  void TearDown() override {
    cluster.drive(kFrom.value).release_reads();
    run(mover.stop());
    run(keeper.stop());
  }
  bool moved() const { return metadata.map().sets.front().moves.front().done; }
  /// Lets the mover try again and again meanwhile. False after a bound that no healthy run reaches.
  bool eventually(const std::function<bool()>& condition) {
    const auto deadline = std::chrono::steady_clock::now() + std::chrono::seconds(60);
    while (!condition()) {
      if (std::chrono::steady_clock::now() > deadline) return false;
      mover.poke();
      std::this_thread::sleep_for(std::chrono::milliseconds(1));
    }
    return true;
  }
};

TEST_F(Moving, RecordsAMoveOnceAllRecordsAreSyncedInTheirNewPlace) {
  for (std::uint64_t i = 1; i <= 3; ++i) {
    ASSERT_TRUE(cluster.put(extent_id(i), volume::testing::some_bytes(100'000, i)));
  }
  const auto keys = cluster.drive(kFrom.value).keys();
  ASSERT_FALSE(keys.empty());
  start();
  EXPECT_TRUE(eventually([this] { return moved(); }));
  target->lose_power();
  EXPECT_EQ(target->keys(), keys);
}

// After a restore, a set's id can return with another coding while records of the lost set remain.
TEST_F(Moving, KeepsTheCodingOfARecordThatIsNotItsSets) {
  ASSERT_TRUE(cluster.put(extent_id(1), volume::testing::some_bytes(100'000, 1)));
  const auto key = cluster.drive(kFrom.value).keys().front();
  metadata::MapRecord map = metadata.map();
  ++map.version;
  map.sets.front().data_shards = map.sets.front().parity_shards = 3;
  metadata.put_map(std::move(map));
  start();
  ASSERT_TRUE(eventually([this] { return moved(); }));
  auto copied = cluster.run(target->read(key, {0, 1}));
  ASSERT_TRUE(copied);
  EXPECT_EQ(copied->header().data_shards, 4);
  EXPECT_EQ(copied->header().parity_shards, 2);
}

TEST_F(Moving, CountsOnNothingThatAWalkWhichBrokeOffLeftUnsynced) {
  ASSERT_TRUE(cluster.put(extent_id(1), volume::testing::some_bytes(100'000, 1)));
  const auto keys = cluster.drive(kFrom.value).keys();
  target->fail_syncs(Errc::drive_unreachable);
  start();
  EXPECT_TRUE(eventually([&] { return target->keys() == keys; }));
  EXPECT_FALSE(moved());
  target->fail_syncs(std::nullopt);
  EXPECT_TRUE(eventually([this] { return moved(); }));
  target->lose_power();
  EXPECT_EQ(target->keys(), keys);
}

TEST_F(Moving, TakesWhatWasMadeAnewInPlaceOfADamagedRecordThatIsThere) {
  ASSERT_TRUE(cluster.put(extent_id(1), volume::testing::some_bytes(100'000, 1)));
  auto& source = cluster.drive(kFrom.value);
  const auto key = source.keys().front();
  ASSERT_TRUE(cluster.run(copy(source, *target, key, SetEpoch{0})));
  target->flip(key, kPageBytes);
  start();
  EXPECT_TRUE(eventually([this] { return moved(); }));
  const auto there = target->stored(key), here = source.stored(key);
  EXPECT_TRUE(std::ranges::equal(std::span(there).subspan(kPageBytes), std::span(here).subspan(kPageBytes)));
}

TEST_F(Moving, LeavesWhatIsThereAndSoundThoughItWasWrittenEarlier) {
  ASSERT_TRUE(cluster.put(extent_id(1), volume::testing::some_bytes(100'000, 1)));
  auto& source = cluster.drive(kFrom.value);
  const auto key = source.keys().front();
  ASSERT_TRUE(cluster.run(copy(source, *target, key, SetEpoch{0})));
  const auto before = target->stored(key);
  start();
  EXPECT_TRUE(eventually([this] { return moved(); }));
  EXPECT_EQ(target->stored(key), before) << "a move that turns round takes nothing back that it had brought";
}

TEST_F(Moving, GoesOnPastARecordThatTheDriveCantRead) {
  for (std::uint64_t i = 1; i <= 3; ++i) {
    ASSERT_TRUE(cluster.put(extent_id(i), volume::testing::some_bytes(100'000, i)));
  }
  auto keys = cluster.drive(kFrom.value).keys();
  cluster.drive(kFrom.value).fail_reads_of(keys[1]);
  start();
  EXPECT_TRUE(eventually([this] { return moved(); }));
  const std::map<ExtentId, std::uint32_t> owed{{keys[1].extent, 0b000001}};
  EXPECT_EQ(metadata.missing(), owed);
  keys.erase(keys.begin() + 1);
  EXPECT_EQ(target->keys(), keys);
}

TEST_F(Moving, DoesNotEndBeforeADamagedUploadIsCommittedAndListed) {
  ASSERT_TRUE(cluster.put(extent_id(1), volume::testing::some_bytes(100'000, 1)));
  auto& source = cluster.drive(kFrom.value);
  source.flip(source.keys().front(), kPageBytes);
  metadata.committed = false;
  start();
  EXPECT_TRUE(eventually([this] { return metadata.marks > 1 || moved(); })) << "the second walk finds it again";
  EXPECT_FALSE(moved());
  metadata.committed = true;
  EXPECT_TRUE(eventually([this] { return moved(); }));
  const std::map<ExtentId, std::uint32_t> owed{{extent_id(1), 0b000001}};
  EXPECT_EQ(metadata.missing(), owed);
}

TEST_F(Moving, TakesNothingFromADriveWhoseNodeIsAboutToStop) {
  ASSERT_TRUE(cluster.put(extent_id(1), volume::testing::some_bytes(100'000, 1)));
  start([](MapChange& change) { change.set_closing(kFrom, true); });
  for (int i = 0; i < 200; ++i) {
    mover.poke();
    std::this_thread::sleep_for(std::chrono::milliseconds(1));
  }
  EXPECT_TRUE(target->keys().empty());
  ASSERT_TRUE(cluster.run(keeper.change([](MapChange& change) { change.set_closing(kFrom, false); })));
  EXPECT_TRUE(eventually([this] { return moved(); }));
}

TEST_F(Moving, CountsOnNoWalkThatBeganBeforeTheMoveWasGivenUpAndBeganAgain) {
  ASSERT_TRUE(cluster.put(extent_id(1), volume::testing::some_bytes(100'000, 1)));
  auto& source = cluster.drive(kFrom.value);
  source.hang_reads();
  start();
  ASSERT_TRUE(eventually([&] { return source.hanging_reads() > 0; }));
  const SetId set = metadata.map().sets.front().id;
  ASSERT_TRUE(cluster.run(keeper.change([set](MapChange& change) {
    change.put_out(kTo);
    change.begin_give_up(set, 0, kFrom);
    change.end_give_up(set, 0, kFrom);
    change.put_in(kTo);
  })));
  ASSERT_TRUE(cluster.put(extent_id(2), volume::testing::some_bytes(100'000, 2))) << "the walk has its list already";
  ASSERT_TRUE(cluster.run(keeper.change([set](MapChange& change) { change.begin_move(set, 0, kTo); })));
  source.release_reads();
  EXPECT_TRUE(eventually([this] { return moved(); }));
  EXPECT_EQ(source.keys().size(), 2U);
  EXPECT_EQ(target->keys(), source.keys());
}

/// The leftovers of shard 0 on a drive of this node.
struct LeavingBehind : Moving {
  LeavingBehind() : Moving({.grace = std::chrono::milliseconds(0)}) {}

  void put_one() {
    ASSERT_TRUE(cluster.put(extent_id(1), volume::testing::some_bytes(100'000, 1)));
    own_source = cluster.shared_drive(kFrom.value);
  }
  /// After the move, the mover scans the leftovers, and finally flushes the drive's index.
  void let_it_walk() {
    ASSERT_TRUE(eventually([this] { return moved() && own_source->index_syncs() > 0; }));
    run(mover.stop());
  }
};

TEST_F(LeavingBehind, IsRemovedWhereNobodyNeedsIt) {
  put_one();
  start();
  EXPECT_TRUE(eventually([this] { return removed > 0; }));
}

TEST_F(LeavingBehind, IsKeptAndQueuedForRepairWhenTheNewDriveLacksIt) {
  put_one();
  start([](MapChange& change) { change.finish_move(change.map().sets.front().id, 0, kTo); });
  let_it_walk();
  EXPECT_EQ(removed, 0U);
  EXPECT_EQ(metadata.missing(), (std::map<ExtentId, std::uint32_t>{{extent_id(1), 0b000001}}));
}

TEST_F(LeavingBehind, IsKeptAndQueuedForRepairWhenTheNewCopyIsDamaged) {
  put_one();
  const auto key = own_source->keys().front();
  ASSERT_TRUE(cluster.run(copy(*own_source, *target, key, metadata.map().sets.front().epoch)));
  target->flip(key, kPageBytes);
  start([](MapChange& change) { change.finish_move(change.map().sets.front().id, 0, kTo); });
  let_it_walk();
  EXPECT_EQ(removed, 0U);
  EXPECT_EQ(metadata.missing(), (std::map<ExtentId, std::uint32_t>{{extent_id(1), 0b000001}}));
}

TEST_F(LeavingBehind, IsKeptWhileTheSetIsShortOfADrive) {
  put_one();
  start([](MapChange& change) { change.put_out(DriveIndex{3}); });
  let_it_walk();
  EXPECT_EQ(removed, 0U);
}

TEST_F(LeavingBehind, IsKeptWhereTheShardIsGivenBackBeforeItGoes) {
  put_one();
  std::atomic<bool> given_back = false;
  metadata.before_degraded = [&] {
    MapChange change(metadata.map());
    change.begin_move(metadata.map().sets.front().id, 0, kFrom);
    metadata.put_map(*change.finish());
    given_back = true;
  };
  start();
  EXPECT_TRUE(eventually([&] { return given_back.load(); }));
  run(mover.stop());
  EXPECT_EQ(removed, 0U);
}

}  // namespace
}  // namespace firn::server
