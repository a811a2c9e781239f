#include <fmt/format.h>
#include <gtest/gtest.h>
#include <rocksdb/cache.h>
#include <rocksdb/perf_context.h>
#include <rocksdb/table.h>
#include <rocksdb/version.h>
#if ROCKSDB_MAJOR >= 8
#include <rocksdb/advanced_cache.h>
#endif

#include <fstream>
#include <mutex>
#include <set>

#include "firn/base/try.h"
#include "machine.h"
#include "rows/keys.h"
#include "server/backup.h"
#include "store/mirror_file_system.h"
#include "store/rocks_store.h"
#include "temp_directory.h"

/// Every scan of the metadata is complete or fails, whichever block of whichever table cannot be read.
namespace firn::metadata {
namespace {

enum class Fault : std::uint8_t { none, not_cached, io_error, flipped_byte };
using Block = std::pair<std::string, std::uint64_t>;  // File and offset.

/// Records the reads of tables, and fails those of one block.
class FaultyDirectory final : public StateDirectory {
 public:
  explicit FaultyDirectory(const std::filesystem::path& path) : real_(*open_state_directory(path)) {}

  void inject(Fault fault, Block block) {
    const std::lock_guard lock(mutex_);
    fault_ = fault;
    faulty_ = std::move(block);
    read_.clear();
  }
  std::set<Block> blocks_read() {
    const std::lock_guard lock(mutex_);
    return read_;
  }

  Result<std::unique_ptr<StateFile>> open(const std::string& name) override {
    TRY_LET(std::unique_ptr<StateFile> file, real_->open(name));
    if (is_table(name)) file = std::make_unique<Table>(*this, name, std::move(file));
    return file;
  }
  Result<std::unique_ptr<StateFile>> create(const std::string& name) override { return real_->create(name); }
  Result<std::vector<std::string>> list() override { return real_->list(); }
  Result<std::uint64_t> size(const std::string& name) override { return real_->size(name); }
  Result<> remove(const std::string& name) override { return real_->remove(name); }
  Result<> rename(const std::string& from, const std::string& to) override { return real_->rename(from, to); }
  Result<> sync_names() override { return {}; }
  Result<std::uint64_t> xxh3_on_drive(const std::string& name, std::uint64_t bytes) override {
    return real_->xxh3_on_drive(name, bytes);
  }

 private:
  class Table final : public StateFile {
   public:
    Table(FaultyDirectory& directory, std::string name, std::unique_ptr<StateFile> real)
        : directory_(directory), name_(std::move(name)), real_(std::move(real)) {}
    Result<> write(std::uint64_t offset, ByteView bytes) override { return real_->write(offset, bytes); }
    Result<> sync() override { return real_->sync(); }
    Result<> truncate(std::uint64_t bytes) override { return real_->truncate(bytes); }
    Result<std::size_t> read(std::uint64_t offset, MutableBytes bytes) const override {
      const Fault fault = directory_.fault_at({name_, offset});
      if (fault == Fault::io_error) return error(Errc::io_error, "injected");
      Result<std::size_t> count = real_->read(offset, bytes);
      if (fault == Fault::flipped_byte) bytes[0] ^= std::byte{0xFF};
      return count;
    }
    Result<std::size_t> read_cached(std::uint64_t offset, MutableBytes bytes) const override {
      if (directory_.fault_at({name_, offset}) == Fault::not_cached) return error(Errc::cancelled, "injected");
      return read(offset, bytes);
    }

   private:
    FaultyDirectory& directory_;
    std::string name_;
    std::unique_ptr<StateFile> real_;
  };

  Fault fault_at(const Block& block) {
    const std::lock_guard lock(mutex_);
    read_.insert(block);
    return block == faulty_ ? fault_ : Fault::none;
  }

  std::unique_ptr<StateDirectory> real_;
  std::mutex mutex_;
  Fault fault_ = Fault::none;
  Block faulty_;
  std::set<Block> read_;
};

/// Objects, uploads, parts, freed and degraded extents in several tables of levels 6, 5 and 0, and in memory.
class LeveledState : public testing::Test {
 public:
  static constexpr std::uint64_t kKeys = 360;
  static std::string key(std::uint64_t number) { return fmt::format("{:02}/{}", number / 12, etag(number)); }

  Machine machine;
  BucketId bucket;
  LeaseId lease;
  Uuid upload;
  std::uint64_t extents = 0;
  test::TempDirectory folder;

 protected:
  void SetUp() override {
    store_ = *RocksStore::open({.directory = kMirroredDirectory, .file_system = make_mirror_file_system(mirror_)}, {});
    for (std::size_t i = 0; i < kFamilies; ++i) {
      const auto status = store_->db().SetOptions(store_->handle(Family(i)), {{"disable_auto_compactions", "true"}});
      ASSERT_TRUE(status.ok());
    }
    ASSERT_TRUE(machine.apply(PutClusterMap{six_drives(1, 1)}));
    lease = machine.apply_for<LeaseId>(RegisterGateway{Uuid{}}).value();
    bucket = machine.make_bucket("bucket");
    upload = machine.apply_for<Upload>(CreateUpload{bucket, {.id = gateway(1), .key = "parts"}}).value().id;
    for (const auto& [step, level] : {std::pair{1U, 6}, {2U, 5}, {17U, 0}}) {
      write_every(step);
      ASSERT_TRUE(store_->flush());
      if (level != 0) move_to(level);
    }
    write_every(41);
    ASSERT_TRUE(machine.apply(RotateLease{Uuid{}, lease}));
    copy_changes();
    ASSERT_GE(tables(Family::current, 6).size(), 3U);
    ASSERT_GE(tables(Family::current, 5).size(), 2U);
  }

  void write_every(std::uint64_t step) {
    for (std::uint64_t i = 0; i < kKeys; i += step) {
      PutObject put = put_extent(bucket, key(i), {lease, ++extents}, 1'000 + step);
      put.body.extents[0].missing = 1;
      ASSERT_TRUE(machine.apply(std::move(put)));
      ASSERT_TRUE(
          machine.apply(CreateUpload{bucket, {.id = gateway(static_cast<std::uint8_t>(step + 1)), .key = key(i)}}));
      PutPart part{.bucket = bucket, .key = "parts", .upload = upload, .body = extent_body({lease, ++extents}, 1'000)};
      part.part = {.number = static_cast<std::uint32_t>(i + 1), .size_bytes = 1'000, .etag = etag(extents)};
      ASSERT_TRUE(machine.apply(std::move(part)));
    }
    ASSERT_TRUE(machine.apply(put_inline(bucket, key(step * 7), std::string(2'000, 'x'))));
    ASSERT_TRUE(machine.apply(DeleteObjects{bucket, {{.key = key(step * 5)}}}));
    copy_changes();
  }

  void copy_changes() {
    Transaction changes(copied_);
    for (std::size_t i = 0; i < kFamilies; ++i) {
      const MapState::Rows &before = copied_.rows(Family(i)), &after = machine.state.rows(Family(i));
      for (const auto& [row, value] : before) {
        if (!after.contains(row)) changes.erase(Family(i), row);
      }
      for (const auto& [row, value] : after) {
        if (!before.contains(row) || before.at(row) != value) changes.put(Family(i), row, value);
      }
    }
    ASSERT_TRUE(store_->commit(changes));
    copied_ = machine.state;
  }

  std::vector<std::string> tables(Family family, int level) {
    rocksdb::ColumnFamilyMetaData files;
    store_->db().GetColumnFamilyMetaData(store_->handle(family), &files);
    std::vector<std::string> names;
    for (const auto& file : files.levels[static_cast<std::size_t>(level)].files) names.push_back(file.name);
    return names;
  }

  void move_to(int level) {
    rocksdb::CompactionOptions options;
    options.compression = rocksdb::kNoCompression;
    options.output_file_size_limit = 12 << 10;  // Two blocks.
    for (std::size_t i = 0; i < kFamilies; ++i) {
      const std::vector<std::string> fresh = tables(Family(i), 0);
      if (fresh.empty()) continue;
      const auto status = store_->db().CompactFiles(options, store_->handle(Family(i)), fresh, level);
      ASSERT_TRUE(status.ok()) << status.ToString();
    }
  }

  /// With an empty block cache.
  void inject(Fault fault, Block block = {}) {
    const auto factory = store_->db().GetOptions().table_factory;
    factory->GetOptions<rocksdb::BlockBasedTableOptions>()->block_cache->EraseUnRefEntries();
    directory_->inject(fault, std::move(block));
  }

  MapState copied_;
  std::shared_ptr<FaultyDirectory> directory_ = std::make_shared<FaultyDirectory>(folder.path() / "state");
  StateMirror mirror_{{{DriveIndex{0}, directory_}}, {}};
  std::unique_ptr<RocksStore> store_;
};

/// Each returns its result as text.
struct Scan {
  const char* name;
  Result<std::string> (*run)(const LeveledState&, const Reader&);
};
void PrintTo(const Scan& scan, std::ostream* out) { *out << scan.name; }

Result<std::string> objects(const LeveledState& test, const Reader& state, const char* delimiter) {
  TRY_LET(const ListPage page, query::list_objects(state, {.bucket = test.bucket, .delimiter = delimiter}));
  std::string text;
  for (const ListEntry& entry : page.entries) text += fmt::format("{} {}\n", entry.key, entry.etag);
  for (const std::string& prefix : page.common_prefixes) text += prefix + '\n';
  return text;
}

Result<std::string> uploads(const LeveledState& test, const Reader& state) {
  TRY_LET(const UploadPage page, query::list_uploads(state, {.bucket = test.bucket}));
  std::string text;
  for (const Upload& upload : page.uploads) text += upload.key + '\n';
  return text;
}

Result<std::string> parts(const LeveledState& test, const Reader& state) {
  TRY_LET(const PartPage page, query::list_parts(state, {test.bucket, "parts", test.upload}));
  std::string text;
  for (const Part& part : page.parts) text += part.etag + '\n';
  return text;
}

template <class Extents>
Result<std::string> extent_ids(const Result<Extents>& extents) {
  if (!extents) return extents.error();
  std::string text;
  for (const auto& found : *extents) text += fmt::format("{} ", found.extent.counter);
  return text;
}

/// The query that the orphan sweep makes before it deletes shards.
Result<std::string> needed(const LeveledState& test, const Reader& state) {
  std::vector<ExtentId> asked;
  for (std::uint64_t counter = 1; counter < test.extents + 20; counter += 3) asked.push_back({test.lease, counter});
  TRY_LET(const std::vector<bool> answers, query::needed(state, asked));
  std::string text;
  for (const bool answer : answers) text += answer ? '1' : '0';
  return text;
}

Result<std::string> fsck(const LeveledState&, const Reader& state) {
  TRY_LET(const query::CheckReport report, query::check(state));
  // A row that cannot be read is reported as a problem. A skipped one would show as a false inconsistency.
  for (const std::string& problem : report.problems) {
    if (problem.starts_with("metadata state") || problem.find("would have to wait") != std::string::npos) {
      return error(Errc::io_error, problem);
    }
  }
  return fmt::format("{} rows, {} problems", report.rows, report.problem_count);
}

Result<std::string> backup(const LeveledState& test, const Reader& state) {
  const std::filesystem::path file = test.folder.path() / "backup";
  const Result<> written = write_backup({&state}, file);
  EXPECT_EQ(std::filesystem::exists(file), written.has_value());
  TRY(written);
  const std::uintmax_t bytes = std::filesystem::file_size(file);
  std::filesystem::remove(file);
  return std::to_string(bytes);
}

/// The rows that the command would change.
Result<std::string> applied(const Reader& state, Operation operation) {
  TRY_LET(Applier applier, Applier::open(state));
  Transaction changes(state);
  const std::string command = encode_command({.operation = std::move(operation)});
  TRY_LET(const Outcome outcome, applier.apply(applier.progress().applied_index + 1, command, changes));
  std::string text = outcome.answer ? "applied" : "rejected";
  for (const auto& family : changes.changes()) {
    for (const auto& [row, value] : family) text += row + value.value_or("erased");
  }
  return text;
}

using Test = const LeveledState&;
const Scan kScans[] = {
    {"ListObjects", [](Test test, const Reader& state) { return objects(test, state, ""); }},
    {"ListPrefixes", [](Test test, const Reader& state) { return objects(test, state, "/"); }},
    {"ListUploads", uploads},
    {"ListParts", parts},
    {"Reclaim", [](Test, const Reader& state) { return extent_ids(query::list_freed(state, 0, 1'000)); }},
    {"Repair", [](Test, const Reader& state) { return extent_ids(query::list_degraded(state, {}, 1'000)); }},
    {"Rebalance",
     [](Test, const Reader& state) { return extent_ids(query::list_extents(state, {SetId{1}, {}, 1'000})); }},
    {"OrphanSweep", needed},
    {"Fsck", fsck},
    {"Backup", backup},
    {"Apply",
     [](Test test, const Reader& state) { return applied(state, AbortUpload{test.bucket, "parts", test.upload}); }},
};

class EachScan : public LeveledState, public testing::WithParamInterface<Scan> {
 protected:
  Result<std::string> run(const Reader& state) { return GetParam().run(*this, state); }

  /// Checks the scan's result without a fault.
  std::set<Block> blocks_it_reads(const std::string& expected) {
    inject(Fault::none);
    EXPECT_TRUE(run(RocksReader(*store_, Wait::allowed)).value() == expected);
    return directory_->blocks_read();
  }
};

TEST_P(EachScan, IsCompleteOrFailsWhicheverBlockIsUnreadable) {
  const std::string expected = run(machine.state).value();
  int failures = 0;
  for (const Block& block : blocks_it_reads(expected)) {
    for (const Fault fault : {Fault::io_error, Fault::flipped_byte}) {
      inject(fault, block);
      const Result<std::string> result = run(RocksReader(*store_, Wait::allowed));
      EXPECT_TRUE(!result || *result == expected) << block.first << " at " << block.second;
      failures += result ? 0 : 1;
    }
  }
  EXPECT_GT(failures, 2);
}

TEST_P(EachScan, AsksForABlockingRetryWhicheverBlockIsNotCached) {
  const std::string expected = run(machine.state).value();
  for (const Block& block : blocks_it_reads(expected)) {
    inject(Fault::not_cached, block);
    const RocksReader reader(*store_, Wait::never);
    const Result<std::string> result = run(reader);
    EXPECT_TRUE(reader.would_wait()) << block.first << " at " << block.second;
    EXPECT_FALSE(result) << block.first << " at " << block.second;
  }
}

INSTANTIATE_TEST_SUITE_P(Metadata, EachScan, testing::ValuesIn(kScans), testing::PrintToStringParamName());

TEST_F(LeveledState, CursorKeepsItsErrorAfterASeekAndHidesLaterChanges) {
  inject(Fault::io_error, {tables(Family::current, 6)[1].substr(1), 0});
  const RocksReader reader(*store_, Wait::allowed);
  Transaction changes(reader);
  const std::string last = keys::object(bucket, "zz");
  changes.put(Family::current, last, "value");
  const auto cursor = changes.scan(Family::current, {}, {});
  for (; cursor->valid(); cursor->next()) ASSERT_NE(cursor->key(), last);
  cursor->seek(last);
  EXPECT_FALSE(cursor->valid());
  EXPECT_EQ(cursor->status().code(), Errc::io_error);
}

TEST_F(LeveledState, CompactionDropsNoRowsWhenATableIsUnreadable) {
  const std::vector<std::string> last_level = tables(Family::current, 6);
  std::vector<std::string> inputs = tables(Family::current, 5);
  inputs.insert(inputs.end(), last_level.begin(), last_level.end());
  inject(Fault::io_error, {last_level[1].substr(1), 0});
  EXPECT_FALSE(store_->db().CompactFiles({}, store_->handle(Family::current), inputs, 6).ok());
  inject(Fault::none);
  EXPECT_EQ(objects(*this, RocksReader(*store_, Wait::allowed), "").value(), objects(*this, machine.state, "").value());
}

TEST_F(LeveledState, BackupFailsWhenItFindsFewerObjectsThanTheUsageCounter) {
  ASSERT_EQ(machine.state.rows(Family::current).erase(keys::object(bucket, key(1))), 1U);
  EXPECT_EQ(backup(*this, machine.state).code(), Errc::corrupt);

  // The incomplete backup can be restored, which corrects the counter.
  const auto restored = *RocksStore::open({.directory = folder.path() / "restored"}, {});
  ASSERT_TRUE(read_backup(*restored, folder.path() / "backup.incomplete", {}, machine.now_ms));
  const RocksReader reader(*restored, Wait::allowed);
  EXPECT_EQ(query::usage(reader, bucket).value().objects, machine.state.rows(Family::current).size());
  EXPECT_TRUE(backup(*this, reader));
}

TEST_F(LeveledState, BackupIsCompressedOnlyFromLevel4) {
  const auto bytes_at = [this](std::uint32_t level) {
    Progress progress = load_progress(machine.state).value();
    progress.feature_level = level;
    Transaction state(machine.state);
    store_progress(state, progress);
    const std::filesystem::path file = folder.path() / ("backup-" + std::to_string(level));
    EXPECT_TRUE(write_backup({&state}, file));
    const auto restored = *RocksStore::open({.directory = folder.path() / std::to_string(level)}, {});
    EXPECT_TRUE(read_backup(*restored, file, {}, machine.now_ms));
    EXPECT_EQ(objects(*this, RocksReader(*restored, Wait::allowed), "").value(), objects(*this, state, "").value());
    return std::filesystem::file_size(file);
  };
  const std::uintmax_t plain = bytes_at(2);
  EXPECT_EQ(bytes_at(3), plain);
  EXPECT_LT(bytes_at(4), plain / 2);
}

TEST_F(LeveledState, NeverLosesTheManifestThatCurrentNames) {
  std::string current;
  std::ifstream(folder.path() / "state" / "CURRENT") >> current;
  rocksdb::FileSystem& files = *store_->db().GetFileSystem();
  EXPECT_FALSE(files.DeleteFile(current, {}, nullptr).ok());
  EXPECT_TRUE(directory_->size(current));
  ASSERT_TRUE(mirror_.create("MANIFEST-000000"));
  EXPECT_TRUE(files.DeleteFile("MANIFEST-000000", {}, nullptr).ok());
  EXPECT_EQ(directory_->size("MANIFEST-000000").code(), Errc::not_found);
}

TEST_F(LeveledState, RestoreRebuildsExtentReferencesThatTheBackupLacks) {
  MapState::Rows& references = machine.state.rows(Family::extents);
  const std::size_t erased = std::erase_if(references, [](const auto& row) {
    return row.first.starts_with(keys::all_holders_prefix()) || row.first.starts_with(keys::all_sets_prefix());
  });
  ASSERT_GT(erased, 2 * kKeys);
  ASSERT_TRUE(write_backup({&machine.state}, folder.path() / "short"));

  const auto restored = *RocksStore::open({.directory = folder.path() / "restored"}, {});
  ASSERT_TRUE(read_backup(*restored, folder.path() / "short", {}, machine.now_ms));
  const RocksReader reader(*restored, Wait::allowed);
  EXPECT_EQ(query::check(reader).value().problems, std::vector<std::string>());
  const Object object = query::find_object(reader, bucket, key(1), false).value().object;
  EXPECT_EQ(query::needed(reader, {object.slices[0].extent}).value(), std::vector{true});
}

TEST(BlockCache, KeepsTheFilterOfALargeTable) {
  const test::TempDirectory folder;
  const auto store = *RocksStore::open({.directory = folder.path(), .block_cache_bytes = 2 << 20}, {});
  rocksdb::ColumnFamilyHandle* const family = store->handle(Family::extents);
  const auto key = [](int number) { return fmt::format("h{:07}", number); };
  rocksdb::WriteBatch batch;
  for (int number = 0; number < 750'000; ++number) ASSERT_TRUE(batch.Put(family, key(number), "").ok());
  rocksdb::WriteOptions unlogged;
  unlogged.disableWAL = true;
  ASSERT_TRUE(store->db().Write(unlogged, &batch).ok());
  ASSERT_TRUE(store->db().CompactRange({}, family, nullptr, nullptr).ok());
  rocksdb::SetPerfLevel(rocksdb::kEnableCount);
  rocksdb::get_perf_context()->Reset();
  std::string value;
  for (int number = 0; number < 500; ++number) {
    ASSERT_TRUE(store->db().Get({}, family, key(number * 1'499), &value).ok());
  }
  EXPECT_LE(rocksdb::get_perf_context()->filter_block_read_count, 2U);
}

TEST(Restore, GivesOutNewLeasesEachTimeTheSameBackupIsRestored) {
  Machine machine;
  machine.make_bucket("bucket");
  ASSERT_TRUE(machine.leap(machine.now_ms));
  const test::TempDirectory folder;
  ASSERT_TRUE(write_backup({&machine.state}, folder.path() / "backup"));
  const auto first_lease_after = [&](UnixMs delay_ms) {
    const auto store = *RocksStore::open({.directory = folder.path() / std::to_string(delay_ms)}, {});
    EXPECT_TRUE(read_backup(*store, folder.path() / "backup", {}, machine.now_ms + delay_ms));
    return load_progress(RocksReader(*store, Wait::allowed)).value().next_lease;
  };
  EXPECT_GT(first_lease_after(2'000), first_lease_after(1'000) + 1'000);
}

}  // namespace
}  // namespace firn::metadata
