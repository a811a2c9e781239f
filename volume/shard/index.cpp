#include "shard/index.h"

#include <rocksdb/cache.h>
#include <rocksdb/db.h>
#include <rocksdb/env.h>
#include <rocksdb/file_system.h>
#include <rocksdb/filter_policy.h>
#include <rocksdb/listener.h>
#include <rocksdb/options.h>
#include <rocksdb/slice_transform.h>
#include <rocksdb/table.h>
#include <rocksdb/version.h>
#include <rocksdb/write_batch.h>
#if ROCKSDB_MAJOR >= 8
#include <rocksdb/advanced_cache.h>
#endif

#include <algorithm>
#include <atomic>
#include <cerrno>
#include <condition_variable>
#include <mutex>
#include <string_view>
#include <system_error>

#include "firn/base/await_descriptor.h"
#include "firn/base/log.h"
#include "firn/volume/index_cache.h"

namespace firn::volume {

/// Up to where the index has been flushed. After RocksDB 7.8 has once found no space, DB::Flush returns before anything
/// is flushed, for as long as it is open.
class FlushWatch final : public rocksdb::EventListener {
 public:
  const char* Name() const override { return "firn.flush_watch"; }
  void OnFlushCompleted(rocksdb::DB*, const rocksdb::FlushJobInfo& flush) override { reached(flush.largest_seqno); }
  void OnBackgroundError(rocksdb::BackgroundErrorReason reason, rocksdb::Status* why) override {
    // After a soft error of a compaction flushes go on; after another they may never begin.
    const bool soft = why->severity() < rocksdb::Status::kHardError;
    if (soft && reason == rocksdb::BackgroundErrorReason::kCompaction) return;
    const std::lock_guard lock(mutex_);
    ++failures_;
    failure_ = *why;
    changed_.notify_all();
  }

  void reached(rocksdb::SequenceNumber last) {
    const std::lock_guard lock(mutex_);
    flushed_ = std::max(flushed_, last);
    changed_.notify_all();
  }
  std::uint64_t failures() {
    const std::lock_guard lock(mutex_);
    return failures_;
  }
  /// Waits until `last` is flushed, or the flush failure count exceeds `failures`.
  rocksdb::Status await(rocksdb::SequenceNumber last, std::uint64_t failures) {
    std::unique_lock lock(mutex_);
    changed_.wait(lock, [&] { return flushed_ >= last || failures_ != failures; });
    return flushed_ >= last ? rocksdb::Status::OK() : failure_;
  }

 private:
  std::mutex mutex_;
  std::condition_variable changed_;
  rocksdb::SequenceNumber flushed_ = 0;
  std::uint64_t failures_ = 0;
  rocksdb::Status failure_;
};

namespace {

/// Some 40,000 records. With the flush after 64 MiB of appends it rarely fills.
constexpr std::size_t kWriteBufferBytes = 4U << 20;
/// 40 KiB, which is eight bits for each record of a full write buffer.
constexpr double kWriteBufferFilterShare = 0.01;
/// Room for write buffers that wait for a slow drive before writers must.
constexpr int kWriteBuffersMax = 6;
/// Shared by all drives of the process: the blocks of some 10^5 records that are read again and again.
constexpr std::size_t kBlockCacheBytes = 16U << 20;
/// Removals are scattered, so each compaction into the first level rewrites all of it. With 500 removals per flush,
/// RocksDB's default of 256 MiB costs over 50 KB per removal, and this size 5 KB.
constexpr std::uint64_t kFirstLevelBytes = 16U << 20;
/// In the first level; twice that in each below it. 80 million records are some 60 tables: nearly all stay open.
constexpr std::uint64_t kTableBytes = 16U << 20;
/// Each flush creates a table, usually a tiny one. This many are compacted together.
constexpr int kFlushesPerMerge = 8;
/// How many tables may pile up behind a long compaction before writes slow down, and before they stop.
constexpr int kFlushesSlow = 40;
constexpr int kFlushesMax = 64;
constexpr std::size_t kMergeReadBytes = 1U << 20;
/// A false positive rate of 1 %.
constexpr double kFilterBitsPerKey = 10;

/// A marker file for a damaged table. RocksDB ignores unknown file names.
constexpr const char* kDamagedFile = "/DAMAGED";

std::atomic<int> open_indexes{0};

/// RocksDB's own messages: its warnings go to our log, the rest nowhere, so a drive holds no second log.
class QuietLogger final : public rocksdb::Logger {
 public:
  QuietLogger() : rocksdb::Logger(rocksdb::InfoLogLevel::WARN_LEVEL) {}
  using rocksdb::Logger::Logv;
  [[gnu::format(printf, 3, 0)]] void Logv(const rocksdb::InfoLogLevel level, const char* format,
                                          va_list arguments) override {
    if (level < rocksdb::InfoLogLevel::WARN_LEVEL || level == rocksdb::InfoLogLevel::HEADER_LEVEL) return;
    if (std::string_view(format).find("free space [") != std::string_view::npos) return;  // Every 5 s while full.
    char text[512];
    vsnprintf(text, sizeof text, format, arguments);
    log::warn("drive index: {}", text);
  }
  void Logv(const char*, va_list) override {}
};

/// The machine's files. RocksDB writes no more once it could not open one, so it waits for a descriptor.
class PatientFiles final : public rocksdb::FileSystemWrapper {
 public:
  using FileSystemWrapper::FileSystemWrapper;
  const char* Name() const override { return "firn.patient"; }

  rocksdb::IOStatus NewSequentialFile(const std::string& name, const rocksdb::FileOptions& options,
                                      std::unique_ptr<rocksdb::FSSequentialFile>* file,
                                      rocksdb::IODebugContext* context) override {
    return patiently([&] { return target()->NewSequentialFile(name, options, file, context); });
  }
  rocksdb::IOStatus NewRandomAccessFile(const std::string& name, const rocksdb::FileOptions& options,
                                        std::unique_ptr<rocksdb::FSRandomAccessFile>* file,
                                        rocksdb::IODebugContext* context) override {
    return patiently([&] { return target()->NewRandomAccessFile(name, options, file, context); });
  }
  rocksdb::IOStatus NewWritableFile(const std::string& name, const rocksdb::FileOptions& options,
                                    std::unique_ptr<rocksdb::FSWritableFile>* file,
                                    rocksdb::IODebugContext* context) override {
    return patiently([&] { return target()->NewWritableFile(name, options, file, context); });
  }
  rocksdb::IOStatus NewDirectory(const std::string& name, const rocksdb::IOOptions& options,
                                 std::unique_ptr<rocksdb::FSDirectory>* directory,
                                 rocksdb::IODebugContext* context) override {
    return patiently([&] { return target()->NewDirectory(name, options, directory, context); });
  }

 private:
  template <class Open>
  static rocksdb::IOStatus patiently(Open open) {
    rocksdb::IOStatus status;
    await_descriptor([&] {
      status = open();
      // RocksDB keeps no errno. ENFILE's text has the same prefix.
      return !status.ok() && status.ToString().find(std::generic_category().message(EMFILE)) != std::string::npos;
    });
    return status;
  }
};

rocksdb::Env* patient_environment() {
  // Never freed: RocksDB's threads may outlive static objects.
  static rocksdb::Env* const environment =
      rocksdb::NewCompositeEnv(std::make_shared<PatientFiles>(rocksdb::FileSystem::Default())).release();
  return environment;
}

std::shared_ptr<rocksdb::Cache> shared_block_cache() {
  static const std::shared_ptr<rocksdb::Cache> cache = rocksdb::NewLRUCache(kBlockCacheBytes);
  return cache;
}

rocksdb::Options make_options(const Index::Options& options) {
  rocksdb::Options made;
  made.env = options.env != nullptr ? options.env : patient_environment();
  made.create_if_missing = true;
  made.info_log = std::make_shared<QuietLogger>();
  made.write_buffer_size = kWriteBufferBytes;
  made.max_write_buffer_number = kWriteBuffersMax;
  // Each append looks for an earlier copy of its record, and nearly always finds none.
  made.memtable_whole_key_filtering = true;
  made.memtable_prefix_bloom_size_ratio = kWriteBufferFilterShare;
  // New rows of each kind are mostly next to the last one, so an insert can begin there.
  made.memtable_insert_with_hint_prefix_extractor.reset(rocksdb::NewCappedPrefixTransform(1));
  made.max_open_files = options.open_files_max;
  made.table_cache_numshardbits = 0;  // The default of 64 shards holds one table each, and would thrash.
  made.level_compaction_dynamic_level_bytes = false;  // The default until RocksDB 8.4.
  made.write_dbid_to_manifest = false;                // The default until RocksDB 9.7.
  made.max_bytes_for_level_base = kFirstLevelBytes;
  made.target_file_size_base = kTableBytes;
  made.target_file_size_multiplier = 2;
  made.level0_file_num_compaction_trigger = kFlushesPerMerge;
  made.level0_slowdown_writes_trigger = kFlushesSlow;
  made.level0_stop_writes_trigger = kFlushesMax;
  made.compaction_readahead_size = kMergeReadBytes;
  made.max_background_jobs = 2;
  // A crash must look the same as a stop: only flush() makes rows durable.
  made.avoid_flush_during_shutdown = true;
  // After a flush runs out of space, RocksDB rejects writes, checks for space every five seconds, and resumes
  // automatically. Never call Resume: it may wait forever. Never set sst_file_manager: see docs/internals/rocksdb.md.
  if (options.listener) made.listeners.push_back(options.listener);
  // No periodic background work.
  made.stats_dump_period_sec = 0;
  made.stats_persist_period_sec = 0;
  // A start need not read every table file.
  made.skip_stats_update_on_db_open = true;
  made.skip_checking_sst_file_sizes_on_db_open = true;
  made.max_file_opening_threads = 1;
  made.compression = rocksdb::kNoCompression;
  rocksdb::BlockBasedTableOptions table;
  table.block_cache = shared_block_cache();
  table.filter_policy.reset(rocksdb::NewBloomFilterPolicy(kFilterBitsPerKey));
  table.checksum = rocksdb::kXXH3;
  table.format_version = 5;  // RocksDB 9 defaults to 6, which 7.8 cannot read.
  made.table_factory.reset(rocksdb::NewBlockBasedTableFactory(table));
  return made;
}

/// RocksDB keeps only the text of a cause, both for a stalled write and for an OPTIONS file that it could not write.
bool is_out_of_space(const rocksdb::Status& status) {
  return (status.IsIOError() || status.IsIncomplete()) &&
         status.ToString().find(rocksdb::Status::NoSpace().ToString()) != std::string::npos;
}

Error failure(const rocksdb::Status& status, const char* what) {
  Errc code = Errc::io_error;
  if (status.IsCorruption() || status.IsInvalidArgument() || status.IsNotSupported()) code = Errc::corrupt;
  if (status.IsNotFound()) code = Errc::not_found;
  // RocksDB never resumes after a fatal error.
  if (is_out_of_space(status) && status.severity() < rocksdb::Status::kFatalError) code = Errc::drive_full;
  return error(code, std::string("drive index: ") + what + ": " + status.ToString());
}

/// Outlasts a power loss.
rocksdb::Status write_damaged_file(rocksdb::Env& env, const std::string& directory) {
  rocksdb::Status status = rocksdb::WriteStringToFile(&env, "", directory + kDamagedFile, true);
  std::unique_ptr<rocksdb::Directory> names;
  if (status.ok()) status = env.NewDirectory(directory, &names);
  if (status.ok()) status = names->Fsync();
  return status;
}

rocksdb::WriteOptions write_options(bool at_once) {
  rocksdb::WriteOptions options;
  options.disableWAL = true;
  options.no_slowdown = at_once;
  return options;
}

/// The index never deletes ranges. With their handling on, RocksDB before 8.7 drops a read error at the start of a
/// table and skips the rest of that level (docs/internals/rocksdb.md).
rocksdb::ReadOptions scan_options(bool fill_cache) {
  rocksdb::ReadOptions options;
  options.ignore_range_deletions = true;
  options.fill_cache = fill_cache;
  return options;
}

}  // namespace

IndexBatch::IndexBatch() : batch_(std::make_unique<rocksdb::WriteBatch>()) {}
IndexBatch::~IndexBatch() = default;
IndexBatch::IndexBatch(IndexBatch&&) noexcept = default;
IndexBatch& IndexBatch::operator=(IndexBatch&&) noexcept = default;

// A WriteBatch grows in memory only, so these statuses can't fail short of an allocation that throws.
void IndexBatch::put(const RecordKey& key, const RecordRow& row) { (void)batch_->Put(record_key(key), make_row(row)); }
void IndexBatch::remove(const RecordKey& key) { (void)batch_->Delete(record_key(key)); }
void IndexBatch::put(SegmentId segment, const SegmentRow& row) {
  (void)batch_->Put(segment_key(segment), make_row(row));
}
void IndexBatch::put(const IndexRow& row) { (void)batch_->Put(index_key(), make_row(row)); }
void IndexBatch::put(const RecoveredRow& row) { (void)batch_->Put(recovered_key(), make_row(row)); }
void IndexBatch::remove_recovered() { (void)batch_->Delete(recovered_key()); }
void IndexBatch::put_rebuilt() { (void)batch_->Put(rebuilt_key(), make_rebuilt_row()); }
void IndexBatch::remove_rebuilt() { (void)batch_->Delete(rebuilt_key()); }

/// Each index runs one flush and one compaction at a time, but RocksDB's threads are process-wide. With one thread of
/// each kind per index and for the metadata, a hung drive blocks only its own.
Index::Index(const Options& options) : options_(options) {
  const int threads = ++open_indexes + 1;
  rocksdb::Env::Default()->IncBackgroundThreadsIfNeeded(threads, rocksdb::Env::HIGH);
  rocksdb::Env::Default()->IncBackgroundThreadsIfNeeded(threads, rocksdb::Env::LOW);
}

Index::~Index() {
  db_.reset();
  --open_indexes;
}

Result<std::unique_ptr<Index>> Index::open(const Options& options) {
  rocksdb::Options made = make_options(options);
  const auto flushes = std::make_shared<FlushWatch>();
  made.listeners.push_back(flushes);
  rocksdb::Status status = made.env->CreateDirIfMissing(options.directory);
  if (!status.ok()) return failure(status, "create directory");
  if (made.env->FileExists(options.directory + kDamagedFile).ok()) {
    return error(Errc::corrupt, "drive index: marked as damaged");
  }
  rocksdb::DB* opened = nullptr;
  status = rocksdb::DB::Open(made, options.directory, &opened);
  // RocksDB before 9.5 can delete its valid MANIFEST on a full drive (docs/internals/rocksdb.md).
  if (status.IsPathNotFound()) return error(Errc::corrupt, "drive index: open: " + status.ToString());
  if (!status.ok()) return failure(status, "open");
  std::unique_ptr<Index> index(new Index(options));
  index->db_.reset(opened);
  index->flushes_ = flushes;
  flushes->reached(opened->GetLatestSequenceNumber());
  return index;
}

Result<> Index::destroy(const Options& options) {
  const rocksdb::Options made = make_options(options);
  // Mark the index as damaged until it is gone: RocksDB may treat a half-deleted one as neither valid nor absent. The
  // directory may not exist yet.
  (void)write_damaged_file(*made.env, options.directory);
  rocksdb::Status status = rocksdb::DestroyDB(options.directory, made);
  if (status.ok()) status = made.env->DeleteFile(options.directory + kDamagedFile);
  if (!status.ok() && !status.IsNotFound() && !status.IsPathNotFound()) return failure(status, "destroy");
  return {};
}

/// May block if the result is Errc::corrupt.
template <class T>
Result<T> Index::noted(Result<T> answer) {
  if (answer.code() != Errc::corrupt || damaged_.exchange(true)) return answer;
  log::error("{}: the index is damaged and will be rebuilt when the drive is next opened: {}", options_.directory,
             answer.error().detail);
  rocksdb::Env& env = options_.env != nullptr ? *options_.env : *patient_environment();
  const rocksdb::Status marked = write_damaged_file(env, options_.directory);
  if (!marked.ok()) log::error("{}: can't be marked as damaged: {}", options_.directory, marked.ToString());
  return answer;
}

std::optional<Result<RecordRow>> Index::find_cached(const RecordKey& key) {
  rocksdb::ReadOptions options;
  options.read_tier = rocksdb::kBlockCacheTier;
  rocksdb::PinnableSlice row;
  const rocksdb::Status status = db_->Get(options, db_->DefaultColumnFamily(), record_key(key), &row);
  // Where it would have to open a table file, RocksDB 7.8 succeeds with an empty row. No row of ours is empty.
  if (status.IsIncomplete() || (status.ok() && row.empty())) return std::nullopt;
  if (status.IsNotFound()) return Result<RecordRow>(Errc::not_found);
  if (!status.ok()) return Result<RecordRow>(failure(status, "find"));
  return parse_record_row(row.ToStringView());
}

Result<RecordRow> Index::find_blocking(const RecordKey& key) {
  rocksdb::PinnableSlice row;
  const rocksdb::Status status = db_->Get({}, db_->DefaultColumnFamily(), record_key(key), &row);
  return noted(status.ok() ? parse_record_row(row.ToStringView()) : failure(status, "find"));
}

Result<bool> Index::write_at_once(IndexBatch& batch) {
  const rocksdb::Status status = db_->Write(write_options(true), batch.batch_.get());
  // After a compaction met damage: `write_blocking` may take the time to note it.
  if (status.IsIncomplete() || status.IsCorruption()) return false;
  if (!status.ok()) return failure(status, "write");
  return true;
}

Result<> Index::write_blocking(IndexBatch& batch) {
  const rocksdb::Status status = db_->Write(write_options(false), batch.batch_.get());
  if (!status.ok()) return noted<Unit>(failure(status, "write"));
  return {};
}

Result<> Index::flush() {
  rocksdb::FlushOptions options;
  options.allow_write_stall = true;
  const std::uint64_t failures = flushes_->failures();
  const rocksdb::SequenceNumber last = db_->GetLatestSequenceNumber();
  rocksdb::Status status = db_->Flush(options);
  if (status.ok()) status = flushes_->await(last, failures);
  if (!status.ok()) return noted<Unit>(failure(status, "flush"));
  return {};
}

Result<> Index::each_record(const RecordKey& from, const std::function<bool(const Row&)>& visit, bool again) {
  const std::unique_ptr<rocksdb::Iterator> at(db_->NewIterator(scan_options(again)));
  for (at->Seek(record_key(from)); at->Valid(); at->Next()) {
    Row found;
    if (!parse_record_key(at->key().ToStringView(), found.key)) break;  // Past the last record: another kind of row.
    auto row = noted(parse_record_row(at->value().ToStringView()));
    if (!row) return std::move(row).error();
    found.row = *row;
    if (!visit(found)) return {};
  }
  if (!at->status().ok()) return noted<Unit>(failure(at->status(), "list"));
  return {};
}

Result<std::vector<Index::Row>> Index::records_of(const ExtentId& extent) {
  std::vector<Row> rows;
  const auto visit = [&rows, &extent](const Row& row) {
    if (row.key.extent != extent) return false;
    rows.push_back(row);
    return true;
  };
  auto listed = each_record(RecordKey{extent, 0, 0}, visit, true);
  if (!listed) return std::move(listed).error();
  return rows;
}

Result<> Index::each_segment(const std::function<void(SegmentId, const SegmentRow&)>& visit) {
  const std::unique_ptr<rocksdb::Iterator> at(db_->NewIterator(scan_options(false)));
  for (at->Seek(segment_key(SegmentId{0})); at->Valid(); at->Next()) {
    SegmentId segment;
    if (!parse_segment_key(at->key().ToStringView(), segment)) break;
    auto row = noted(parse_segment_row(at->value().ToStringView()));
    if (!row) return std::move(row).error();
    visit(segment, *row);
  }
  if (!at->status().ok()) return noted<Unit>(failure(at->status(), "list segments"));
  return {};
}

Result<IndexRow> Index::head() {
  std::string row;
  const rocksdb::Status status = db_->Get({}, index_key(), &row);
  return noted(status.ok() ? parse_index_row(row) : failure(status, "head"));
}

Result<RecoveredRow> Index::recovered() {
  std::string row;
  const rocksdb::Status status = db_->Get({}, recovered_key(), &row);
  return noted(status.ok() ? parse_recovered_row(row) : failure(status, "read the recovery record"));
}

Result<bool> Index::rebuilt() {
  std::string row;
  const rocksdb::Status status = db_->Get({}, rebuilt_key(), &row);
  if (status.IsNotFound()) return false;
  return noted(status.ok() ? Result<bool>(true) : failure(status, "read the rebuild marker"));
}

void set_index_cache_bytes(std::size_t bytes) { shared_block_cache()->SetCapacity(bytes); }

}  // namespace firn::volume
