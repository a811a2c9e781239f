#include <gtest/gtest.h>

#include <atomic>
#include <chrono>
#include <future>
#include <string>
#include <thread>

#include "store/reclaim.h"
#include "store/rocks_store.h"
#include "temp_directory.h"

namespace firn::metadata {
namespace {

/// Commits `rows` rows to the first family, and then one to another.
Result<> commit_to_two_families(RocksStore& store, int rows) {
  const RocksReader reader(store, Wait::allowed);
  Transaction transaction(reader);
  for (int row = 0; row < rows; ++row) transaction.put(Family::current, std::to_string(row), "value");
  transaction.put(Family::buckets, "0", "value");
  return store.commit(transaction);
}

bool has_rows_in_memory(RocksStore& store, Family family) {
  std::uint64_t rows = 0;
  store.db().GetIntProperty(store.handle(family), rocksdb::DB::Properties::kNumEntriesActiveMemTable, &rows);
  return rows > 0;
}

TEST(ManualCompaction, PersistsAllOfACommitInProgress) {
  const test::TempDirectory folder;
  const RocksStore::Options options{.directory = folder.path() / "state"};
  auto store = RocksStore::open(options, {}).value();
  auto commit = std::async(std::launch::async, [&store] { return commit_to_two_families(*store, 100'000); });
  while (!has_rows_in_memory(*store, Family::current) &&
         commit.wait_for(std::chrono::milliseconds(1)) != std::future_status::ready) {
  }
  ASSERT_TRUE(store->compact(Family::current, {}));
  ASSERT_TRUE(commit.get());

  store.reset();  // Like a crash, this flushes nothing.
  store = RocksStore::open(options, {}).value();
  const RocksReader reader(*store, Wait::allowed);
  std::string value;
  EXPECT_TRUE(reader.get(Family::current, "0", value).value());
  EXPECT_TRUE(reader.get(Family::buckets, "0", value).value());
}

TEST(ManualCompaction, AllowsCommitsWhileItRunsOnAFlushedStore) {
  const test::TempDirectory folder;
  const RocksStore::Options options{.directory = folder.path() / "state"};
  std::atomic<bool> first{true};
  std::promise<void> running, committed;
  auto store = RocksStore::open(options, {}).value();
  ASSERT_TRUE(commit_to_two_families(*store, 1));
  ASSERT_TRUE(store->flush());
  store.reset();

  // The compaction cannot end while its event waits.
  const auto wait_for_commit = [&first, &running, commit = committed.get_future().share()] {
    if (first.exchange(false)) running.set_value();
    EXPECT_EQ(commit.wait_for(std::chrono::seconds(30)), std::future_status::ready);
  };
  store = RocksStore::open(options, {.files_changed = wait_for_commit}).value();
  const std::jthread compaction([&store] { EXPECT_TRUE(store->compact(Family::current, {})); });
  ASSERT_EQ(running.get_future().wait_for(std::chrono::seconds(30)), std::future_status::ready);
  EXPECT_TRUE(commit_to_two_families(*store, 1));
  committed.set_value();
}

TEST(BackgroundJobs, IncludeOnlyOneFlush) {
  const test::TempDirectory folder;
  const auto store = RocksStore::open({.directory = folder.path() / "state", .background_jobs = 12}, {}).value();
  for (const bool has_room : {true, false}) {
    ASSERT_TRUE(fit_background_jobs(*store, has_room));
    EXPECT_EQ(store->db().GetDBOptions().max_background_flushes, 1);
    EXPECT_EQ(store->db().GetDBOptions().max_background_compactions, has_room ? 11 : 1);
  }
}

}  // namespace
}  // namespace firn::metadata
