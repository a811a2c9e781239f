#include "shard/index.h"

#include <gtest/gtest.h>
#include <rocksdb/env.h>
#include <rocksdb/file_system.h>
#include <rocksdb/listener.h>

#include <atomic>
#include <condition_variable>
#include <future>
#include <mutex>
#include <random>
#include <thread>

#include "drive_rig.h"

namespace firn::volume {
namespace {

/// In memory. Counts what is written.
class CountedFiles final : public rocksdb::FileSystemWrapper {
 public:
  explicit CountedFiles(std::atomic<std::uint64_t>& written_bytes)
      : FileSystemWrapper(std::unique_ptr<rocksdb::Env>(rocksdb::NewMemEnv(rocksdb::Env::Default()))->GetFileSystem()),
        written_bytes_(written_bytes) {}
  const char* Name() const override { return "firn.counted_files"; }
  rocksdb::IOStatus NewWritableFile(const std::string& name, const rocksdb::FileOptions& options,
                                    std::unique_ptr<rocksdb::FSWritableFile>* file,
                                    rocksdb::IODebugContext* context) override {
    rocksdb::IOStatus made = target()->NewWritableFile(name, options, file, context);
    if (made.ok()) *file = std::make_unique<File>(std::move(*file), written_bytes_);
    return made;
  }

 private:
  class File final : public rocksdb::FSWritableFileOwnerWrapper {
   public:
    File(std::unique_ptr<rocksdb::FSWritableFile> file, std::atomic<std::uint64_t>& written_bytes)
        : FSWritableFileOwnerWrapper(std::move(file)), written_bytes_(written_bytes) {}
    rocksdb::IOStatus Append(const rocksdb::Slice& bytes, const rocksdb::IOOptions& options,
                             rocksdb::IODebugContext* context) override {
      written_bytes_ += bytes.size();
      return target()->Append(bytes, options, context);
    }
    using FSWritableFileOwnerWrapper::Append;

   private:
    std::atomic<std::uint64_t>& written_bytes_;
  };
  std::atomic<std::uint64_t>& written_bytes_;
};

/// Knows when RocksDB has nothing left to do.
class Environment final : public rocksdb::EnvWrapper {
 public:
  Environment() : EnvWrapper(rocksdb::NewCompositeEnv(std::make_shared<CountedFiles>(written_bytes))) {}
  ~Environment() override { await_rest(); }
  void Schedule(void (*work)(void*), void* argument, Priority priority, void* tag, void (*undo)(void*)) override {
    {
      const std::lock_guard lock(mutex_);
      ++jobs_;
    }
    target()->Schedule(run, new Job{*this, work, undo, argument}, priority, tag, drop);
  }
  void await_rest() {
    std::unique_lock lock(mutex_);
    rested_.wait(lock, [this] { return jobs_ == 0; });
  }

  std::atomic<std::uint64_t> written_bytes{0};

 private:
  struct Job {
    Environment& environment;
    void (*work)(void*);
    void (*undo)(void*);
    void* argument;
  };
  static void run(void* given) { end(given, &Job::work); }
  static void drop(void* given) { end(given, &Job::undo); }
  static void end(void* given, void (*Job::*how)(void*)) {
    const std::unique_ptr<Job> job(static_cast<Job*>(given));
    if (job.get()->*how != nullptr) (job.get()->*how)(job->argument);
    const std::lock_guard lock(job->environment.mutex_);
    --job->environment.jobs_;
    job->environment.rested_.notify_all();
  }

  std::mutex mutex_;
  std::condition_variable rested_;
  int jobs_ = 0;
};

TEST(Index, IsNotWrittenAnewForAFewRemovals) {
  constexpr std::uint64_t kRecords = 1'000'000;
  constexpr int kFlushes = 32;
  constexpr int kRemovals = 100;
  const auto key = [](std::uint64_t record) { return RecordKey{{LeaseId{1}, record}, 0, 0}; };
  Environment environment;
  const auto index = *Index::open({.directory = "/index", .env = &environment});
  for (std::uint64_t record = 0; record < kRecords;) {
    IndexBatch batch;
    for (int i = 0; i < 1'000; ++i, ++record) batch.put(key(record), RecordRow{.extent_bytes = record});
    ASSERT_TRUE(index->write_blocking(batch));
  }
  ASSERT_TRUE(index->flush());
  environment.await_rest();

  const std::uint64_t before = environment.written_bytes;
  std::mt19937_64 random(1);
  for (int flush = 0; flush < kFlushes; ++flush) {
    IndexBatch batch;
    for (int i = 0; i < kRemovals; ++i) batch.remove(key(random() % kRecords));
    ASSERT_TRUE(index->write_blocking(batch));
    ASSERT_TRUE(index->flush());
    environment.await_rest();
  }
  constexpr std::uint64_t kIndexBytes = kRecords * 60;
  EXPECT_LT(environment.written_bytes - before, kFlushes * kIndexBytes / 10) << "of " << kIndexBytes;
}

/// In memory. Has no space for the first file with `part` in its name.
class BrieflyFullFiles final : public rocksdb::FileSystemWrapper {
 public:
  explicit BrieflyFullFiles(std::string part)
      : FileSystemWrapper(std::unique_ptr<rocksdb::Env>(rocksdb::NewMemEnv(rocksdb::Env::Default()))->GetFileSystem()),
        part_(std::move(part)) {}
  bool has_failed() const { return !is_full_; }
  const char* Name() const override { return "firn.briefly_full_files"; }
  rocksdb::IOStatus NewWritableFile(const std::string& name, const rocksdb::FileOptions& options,
                                    std::unique_ptr<rocksdb::FSWritableFile>* file,
                                    rocksdb::IODebugContext* context) override {
    if (name.find(part_) != std::string::npos && is_full_.exchange(false)) return rocksdb::IOStatus::NoSpace();
    return target()->NewWritableFile(name, options, file, context);
  }
  rocksdb::IOStatus GetFreeSpace(const std::string&, const rocksdb::IOOptions&, std::uint64_t* bytes,
                                 rocksdb::IODebugContext*) override {
    *bytes = 1U << 30;
    return rocksdb::IOStatus::OK();
  }

 private:
  const std::string part_;
  std::atomic<bool> is_full_{true};
};

TEST(Index, ReportsAFullDriveForEachFileThatOpeningWrites) {
  for (const char* file : {"MANIFEST", "OPTIONS", ".log", ".dbtmp"}) {
    SCOPED_TRACE(file);
    const auto files = std::make_shared<BrieflyFullFiles>(file);
    const auto environment = rocksdb::NewCompositeEnv(files);
    const Index::Options options{.directory = "/index", .env = environment.get()};
    // RocksDB before 8.8 opens without an OPTIONS file.
    if (const auto index = Index::open(options); !index) {
      EXPECT_EQ(index.code(), Errc::drive_full) << index.error().detail;
    }
    EXPECT_TRUE(files->has_failed());
    EXPECT_TRUE(Index::open(options));
  }
}

/// Delays the recovery thread after it has declared the recovery finished.
struct SlowRecoveryEnd final : rocksdb::EventListener {
  void OnErrorRecoveryEnd(const rocksdb::BackgroundErrorRecoveryInfo&) override {
    begun.set_value();
    // No event marks the point where a close joins this thread. Too short a delay can only make the test pass.
    std::this_thread::sleep_for(std::chrono::milliseconds(300));
    has_ended = true;
  }
  std::promise<void> begun;
  std::atomic<bool> has_ended{false};
};

TEST(Index, ClosesWhileItRecoversFromAFullDrive) {
  const auto environment = rocksdb::NewCompositeEnv(std::make_shared<BrieflyFullFiles>(".sst"));
  const auto recovery = std::make_shared<SlowRecoveryEnd>();
  auto index = *Index::open({.directory = "/index", .env = environment.get(), .listener = recovery});
  IndexBatch batch;
  batch.put({{LeaseId{1}, 1}, 0, 0}, RecordRow{});
  ASSERT_TRUE(index->write_blocking(batch));
  (void)index->flush();  // It succeeds if the recovery is faster.
  ASSERT_EQ(recovery->begun.get_future().wait_for(std::chrono::seconds(60)), std::future_status::ready);
  index.reset();
  EXPECT_TRUE(recovery->has_ended);
}

TEST(Index, IsNotOpenedAgainOnceACompactionHasMetDamage) {
  constexpr std::uint64_t kRecords = 1'000;
  constexpr int kFlushesBeforeACompaction = 8;
  Environment environment;
  const Index::Options options{.directory = "/index", .env = &environment};
  IndexBatch batch;
  for (std::uint64_t record = 0; record < kRecords; ++record) batch.put({{LeaseId{1}, record}, 0, 0}, RecordRow{});
  auto index = *Index::open(options);
  ASSERT_TRUE(index->write_blocking(batch));
  ASSERT_TRUE(index->flush());
  index.reset();
  damage_index(environment, options.directory, 50);

  index = *Index::open(options);
  for (int flush = 1; flush < kFlushesBeforeACompaction; ++flush) {
    ASSERT_TRUE(index->write_blocking(batch));
    // The last one starts the compaction, and fails too if that has met the damage by then.
    EXPECT_TRUE(index->flush() || flush == kFlushesBeforeACompaction - 1);
  }
  environment.await_rest();
  const auto at_once = index->write_at_once(batch);
  EXPECT_TRUE(at_once && !*at_once);
  EXPECT_EQ(index->write_blocking(batch).code(), Errc::corrupt);
  index.reset();
  EXPECT_EQ(Index::open(options).code(), Errc::corrupt);
  ASSERT_TRUE(Index::destroy(options));
  EXPECT_TRUE(Index::open(options));
}

TEST(Index, NeverTakesARowForDamagedWhoseTableIsNotOpenYet) {
  constexpr std::uint64_t kFlushes = 3;
  const auto key = [](std::uint64_t record) { return RecordKey{{LeaseId{1}, record}, 0, 0}; };
  Environment environment;
  // The fewest that RocksDB takes: it opens two tables at the start.
  const Index::Options options{.directory = "/index", .env = &environment, .open_files_max = 20};
  auto index = *Index::open(options);
  for (std::uint64_t record = 0; record < kFlushes; ++record) {
    IndexBatch batch;
    batch.put(key(record), RecordRow{.extent_bytes = record});
    ASSERT_TRUE(index->write_blocking(batch));
    ASSERT_TRUE(index->flush());
  }
  index.reset();
  index = *Index::open(options);
  for (std::uint64_t record = 0; record < kFlushes; ++record) {
    const auto cached = index->find_cached(key(record));
    if (cached) {
      EXPECT_TRUE(*cached) << record << ": " << cached->error().detail;
    }
    const auto found = index->find_blocking(key(record));
    ASSERT_TRUE(found);
    EXPECT_EQ(found->extent_bytes, record);
  }
}

}  // namespace
}  // namespace firn::volume
