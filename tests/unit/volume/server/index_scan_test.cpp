#include <gtest/gtest.h>
#include <rocksdb/db.h>
#include <rocksdb/env.h>
#include <rocksdb/file_system.h>

#include <fstream>
#include <set>

#include "shard/index.h"
#include "temp_directory.h"

/// Every scan of a drive's index is complete or fails, whichever block of whichever table cannot be read.
namespace firn::volume {
namespace {

using Block = std::pair<std::string, std::uint64_t>;  // File and offset.

/// In memory. Records the reads of tables, and fails those of one block.
class FaultyFiles final : public rocksdb::FileSystemWrapper {
 public:
  FaultyFiles()
      : FileSystemWrapper(std::unique_ptr<rocksdb::Env>(rocksdb::NewMemEnv(rocksdb::Env::Default()))->GetFileSystem()) {
  }
  const char* Name() const override { return "firn.faulty_files"; }
  rocksdb::IOStatus NewRandomAccessFile(const std::string& name, const rocksdb::FileOptions& options,
                                        std::unique_ptr<rocksdb::FSRandomAccessFile>* file,
                                        rocksdb::IODebugContext* context) override {
    rocksdb::IOStatus opened = target()->NewRandomAccessFile(name, options, file, context);
    if (opened.ok()) *file = std::make_unique<File>(std::move(*file), *this, name);
    return opened;
  }

  Block faulty;
  std::set<Block> blocks_read;

 private:
  class File final : public rocksdb::FSRandomAccessFileOwnerWrapper {
   public:
    File(std::unique_ptr<rocksdb::FSRandomAccessFile> file, FaultyFiles& files, std::string name)
        : FSRandomAccessFileOwnerWrapper(std::move(file)), files_(files), name_(std::move(name)) {}
    // NOLINTNEXTLINE(readability-function-size): RocksDB's signature.
    rocksdb::IOStatus Read(std::uint64_t offset, std::size_t bytes, const rocksdb::IOOptions& options,
                           rocksdb::Slice* result, char* scratch, rocksdb::IODebugContext* context) const override {
      files_.blocks_read.emplace(name_, offset);
      if (files_.faulty == Block{name_, offset}) return rocksdb::IOStatus::IOError("injected");
      return target()->Read(offset, bytes, options, result, scratch, context);
    }

   private:
    FaultyFiles& files_;
    std::string name_;
  };
};

class LeveledIndex : public ::testing::Test {
 protected:
  static constexpr std::uint32_t kRows = 600;

  /// Records and segments, interleaved in several tables of levels 2 and 1.
  void SetUp() override {
    for (const std::uint32_t level : {2U, 1U}) {
      IndexBatch batch;
      for (std::uint32_t i = level - 1; i < kRows; i += 2) {
        batch.put(RecordKey{{LeaseId{1}, i}, 0, 0}, RecordRow{});
        batch.put(SegmentId{i}, SegmentRow{});
      }
      auto index = *Index::open(options_);
      ASSERT_TRUE(index->write_blocking(batch));
      ASSERT_TRUE(index->flush());
      index.reset();
      move_to(static_cast<int>(level));
    }
  }

  void move_to(int level) {
    rocksdb::Options options;
    options.env = environment_.get();
    options.max_file_opening_threads = 1;
    options.level_compaction_dynamic_level_bytes = false;  // As in an index. Otherwise tables move to the last level.
    rocksdb::DB* opened = nullptr;
    ASSERT_TRUE(rocksdb::DB::Open(options, options_.directory, &opened).ok());
    const std::unique_ptr<rocksdb::DB> db(opened);
    rocksdb::ColumnFamilyMetaData files;
    db->GetColumnFamilyMetaData(&files);
    rocksdb::CompactionOptions small_tables;
    small_tables.compression = rocksdb::kNoCompression;
    small_tables.output_file_size_limit = 6 << 10;
    ASSERT_TRUE(db->CompactFiles(small_tables, {files.levels[0].files.at(0).name}, level).ok());
    db->GetColumnFamilyMetaData(&files);
    ASSERT_GE(files.levels[static_cast<std::size_t>(level)].files.size(), 4U);
  }

  /// `scan` returns how many rows it saw. It runs once to learn its blocks, and once for each with that one failing.
  void expect_complete_or_failed(const std::function<Result<std::uint32_t>(Index&)>& scan) {
    const auto run = [&](const Block& faulty) {
      files_->faulty = {};
      const auto index = *Index::open(options_);
      files_->blocks_read.clear();
      files_->faulty = faulty;
      return scan(*index);
    };
    ASSERT_EQ(run({}).value(), kRows);
    int failures = 0;
    for (const Block& block : std::set(files_->blocks_read)) {
      const Result<std::uint32_t> rows = run(block);
      EXPECT_EQ(rows.value_or(kRows), kRows) << block.first << " at " << block.second;
      failures += rows ? 0 : 1;
    }
    EXPECT_GE(failures, 4);
  }

  std::shared_ptr<FaultyFiles> files_ = std::make_shared<FaultyFiles>();
  std::unique_ptr<rocksdb::Env> environment_ = rocksdb::NewCompositeEnv(files_);
  Index::Options options_{.directory = "/index", .env = environment_.get()};
};

TEST_F(LeveledIndex, ScanOfRecordsIsCompleteOrFails) {
  expect_complete_or_failed([](Index& index) -> Result<std::uint32_t> {
    std::uint32_t rows = 0;
    const Result<> scanned = index.each_record({}, [&](const Index::Row&) { return ++rows > 0; });
    if (!scanned) return scanned.error();
    return rows;
  });
}

TEST_F(LeveledIndex, ScanOfSegmentsIsCompleteOrFails) {
  expect_complete_or_failed([](Index& index) -> Result<std::uint32_t> {
    std::uint32_t rows = 0;
    const Result<> scanned = index.each_segment([&](SegmentId, const SegmentRow&) { ++rows; });
    if (!scanned) return scanned.error();
    return rows;
  });
}

TEST(Index, CountsAsDamagedWithoutItsManifest) {
  const test::TempDirectory folder;
  const Index::Options options{.directory = folder.path() / "index"};
  ASSERT_TRUE(Index::open(options));
  std::string manifest;
  std::ifstream(options.directory + "/CURRENT") >> manifest;
  ASSERT_TRUE(std::filesystem::remove(options.directory + "/" + manifest));
  EXPECT_EQ(Index::open(options).code(), Errc::corrupt);
  ASSERT_TRUE(Index::destroy(options));
  EXPECT_TRUE(Index::open(options));
}

}  // namespace
}  // namespace firn::volume
