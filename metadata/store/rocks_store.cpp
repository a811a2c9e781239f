#include "store/rocks_store.h"

#include <rocksdb/env.h>
#include <rocksdb/listener.h>
#include <rocksdb/metadata.h>
#include <rocksdb/version.h>

#include <algorithm>
#include <limits>

#include "firn/base/log.h"
#include "firn/base/try.h"
#include "rows/keys.h"
#include "rows/rows.h"
#include "rows/seal.h"
#include "store/rocks_options.h"

namespace firn::metadata {
namespace {

/// A batch that removes fewer inline bodies is not worth asking RocksDB for its counts.
constexpr std::int64_t kPackedBodiesMin = 16;

/// Whether the removals in memory are at least a quarter of the remaining rows.
bool has_many_removals(rocksdb::DB& db, rocksdb::ColumnFamilyHandle* family) {
  std::uint64_t removals = 0, rows = 0;
  return db.GetIntProperty(family, rocksdb::DB::Properties::kNumDeletesActiveMemTable, &removals) &&
         db.GetIntProperty(family, rocksdb::DB::Properties::kEstimateNumKeys, &rows) && 4 * removals >= rows;
}

/// At least the size of the changes in a WriteBatch, which would otherwise copy them each time it grows.
std::size_t write_batch_capacity(const Transaction& transaction) {
  constexpr std::size_t kFramingBytes = 12;  // The header of the batch, or a row's tag, family and two lengths.
  std::size_t bytes = kFramingBytes;
  for (const Transaction::Changes& changes : transaction.changes()) {
    for (const auto& [key, value] : changes) bytes += kFramingBytes + key.size() + (value ? value->size() : 0);
  }
  return bytes;
}

rocksdb::WriteOptions unlogged_write() {
  rocksdb::WriteOptions options;
  options.disableWAL = true;
  return options;
}

}  // namespace

Error rocks_error(const rocksdb::Status& status, std::string_view doing) {
  const std::string detail = "metadata state, " + std::string(doing) + ": " + status.ToString();
  if (status.IsCorruption()) return error(Errc::corrupt, detail);
  if (status.IsNoSpace()) return error(Errc::insufficient_storage, detail);
  if (status.IsShutdownInProgress()) return error(Errc::cancelled, detail);
  return error(Errc::io_error, detail);
}

/// Receives RocksDB's events, on its threads.
class RocksStore::Listener final : public rocksdb::EventListener {
 public:
  explicit Listener(const Events& events) : events_(events) {}

  void OnFlushCompleted(rocksdb::DB*, const rocksdb::FlushJobInfo&) override { changed(); }
  void OnCompactionCompleted(rocksdb::DB*, const rocksdb::CompactionJobInfo&) override { changed(); }
  void OnBackgroundError(rocksdb::BackgroundErrorReason, rocksdb::Status* failure) override {
    log::error("metadata state: {}", failure->ToString());
    // A compaction that met a bad block need not stop the store when another copy of the file is good.
    if (failure->IsCorruption() && events_.heal && events_.heal(failure->ToString())) *failure = rocksdb::Status::OK();
  }

 private:
  void changed() {
    if (events_.files_changed) events_.files_changed();
  }
  const Events& events_;
};

RocksStore::RocksStore(Options options, Events events) : options_(std::move(options)), events_(std::move(events)) {}

RocksStore::~RocksStore() { close(); }

void RocksStore::close() {
  if (!db_) return;
  for (rocksdb::ColumnFamilyHandle* handle : handles_) (void)db_->DestroyColumnFamilyHandle(handle);
  handles_.clear();
  (void)db_->Close();
  db_.reset();
}

std::shared_lock<std::shared_mutex> RocksStore::use() const {
  return options_.replaceable ? std::shared_lock(replacing_) : std::shared_lock<std::shared_mutex>();
}

Result<> RocksStore::replace(const std::function<Result<>()>& work) {
  FIRN_ASSERT(options_.replaceable);
  const std::unique_lock alone(replacing_);
  close();
  generation_.fetch_add(1, std::memory_order_acq_rel);
  removals_ = 0;
  TRY(work());
  return open();
}

Result<std::unique_ptr<RocksStore>> RocksStore::open(Options options, Events events) {
  std::unique_ptr<RocksStore> store(new RocksStore(std::move(options), std::move(events)));
  TRY(store->open());
  return store;
}

Result<> RocksStore::open() {
  rocksdb::DBOptions db_options = rocks_db_options(options_);
  if (options_.file_system) {
    env_ = rocksdb::NewCompositeEnv(options_.file_system);
    db_options.env = env_.get();
  }
  listener_ = std::make_shared<Listener>(events_);
  db_options.listeners.push_back(listener_);
  db_options.listeners.push_back(gate_);
  const std::shared_ptr<rocksdb::Cache> cache = make_block_cache(options_);
  std::vector<rocksdb::ColumnFamilyDescriptor> families;
  for (std::size_t i = 0; i < kFamilies; ++i) {
    const auto family = static_cast<Family>(i);
    families.emplace_back(family_name(family), rocks_family_options(family, options_, cache));
  }
  rocksdb::DB* db = nullptr;
  const rocksdb::Status status = rocksdb::DB::Open(db_options, options_.directory, families, &handles_, &db);
  db_.reset(db);
  return status.ok() ? Result<>() : rocks_error(status, "open");
}

Result<> RocksStore::commit(const Transaction& transaction) {
  rocksdb::WriteBatch batch(write_batch_capacity(transaction));
  std::int64_t removals = 0, fewer_bodies = 0;
  for (std::size_t i = 0; i < kFamilies; ++i) {
    for (const auto& [key, value] : transaction.changes()[i]) {
      rocksdb::Status status = value ? batch.Put(handles_[i], key, *value) : batch.Delete(handles_[i], key);
      if (!status.ok()) return rocks_error(status, "batch");
      if (!value && static_cast<Family>(i) == Family::current) ++removals;
      if (static_cast<Family>(i) == Family::inline_bodies) fewer_bodies += value ? -1 : 1;
    }
  }
  const CommitGate::Lock lock = gate_->lock();
  const rocksdb::Status status = db_->Write(unlogged_write(), &batch);
  if (!status.ok()) return rocks_error(status, "write");
  // Packing removes inline bodies and no object. Their space returns only after a flush.
  if (fewer_bodies - removals >= kPackedBodiesMin && has_many_removals(*db_, handle(Family::inline_bodies))) {
    return count_removals(options_.removals_per_flush);
  }
  return count_removals(static_cast<std::uint64_t>(std::max(removals, fewer_bodies)));
}

Result<> RocksStore::count_removals(std::uint64_t removals) {
  if (removals_.fetch_add(removals) + removals < options_.removals_per_flush) return {};
  // Every scan steps over each tombstone in the memtable. Once flushed, they are compacted away with their rows.
  removals_ = 0;
  return begin_flush();
}

void RocksStore::shed_removals() {
  std::uint64_t removals = removals_.load();
  if (removals < options_.removals_worth_a_flush || !removals_.compare_exchange_strong(removals, 0)) return;
  if (const Result<> begun = begin_flush(); !begun) log::warn("{}", begun.error().detail);
}

Result<> RocksStore::flush() {
  rocksdb::FlushOptions options;
  options.wait = true;
  const rocksdb::Status status = db_->Flush(options, handles_);
  return status.ok() ? Result<>() : rocks_error(status, "flush");
}

Result<> RocksStore::begin_flush() {
  rocksdb::FlushOptions options;
  options.wait = false;
  options.allow_write_stall = true;
  const rocksdb::Status status = db_->Flush(options, handles_);
  return status.ok() ? Result<>() : rocks_error(status, "flush");
}

Result<> RocksStore::compact(Family family, const rocksdb::CompactRangeOptions& options) {
  CommitGate::Lock lock;
  if constexpr (ROCKSDB_MAJOR < 9) {
    lock = gate_->lock();
    // With nothing to flush, commits would wait for the whole compaction. No row has the empty key.
    const rocksdb::Status written = db_->Delete(unlogged_write(), handle(Family::config), "");
    if (!written.ok()) return rocks_error(written, "compaction");
  }
  const rocksdb::Status status = CommitGate::hold_until_flush(
      std::move(lock), [&] { return db_->CompactRange(options, handle(family), nullptr, nullptr); });
  return status.ok() || status.IsManualCompactionPaused() ? Result<>() : rocks_error(status, "compaction");
}

Result<std::uint64_t> RocksStore::persisted_index() const {
  rocksdb::ReadOptions options;
  options.read_tier = rocksdb::kPersistedTier;
  const std::string key = keys::progress();
  std::string value;
  const rocksdb::Status status = db_->Get(options, handle(Family::config), key, &value);
  if (status.IsNotFound()) return std::uint64_t{0};
  if (!status.ok()) return rocks_error(status, "read");
  TRY_LET(const std::string_view payload, unseal(Family::config, key, value));
  TRY_LET(const Progress progress, decode_progress(payload));
  return progress.applied_index;
}

Result<std::vector<RocksStore::LiveFile>> RocksStore::live_files() const {
  rocksdb::LiveFilesStorageInfoOptions options;
  options.include_checksum_info = true;
  options.wal_size_for_flush = std::numeric_limits<std::uint64_t>::max();
  std::vector<rocksdb::LiveFileStorageInfo> infos;
  const rocksdb::Status status = db_->GetLiveFilesStorageInfo(options, &infos);
  if (!status.ok()) return rocks_error(status, "live files");
  std::vector<LiveFile> files;
  for (rocksdb::LiveFileStorageInfo& info : infos) {
    if (info.file_type == rocksdb::kWalFile) continue;  // Empty: the metadata log replaces it.
    const bool checksummed = info.file_type == rocksdb::kTableFile || info.file_type == rocksdb::kBlobFile;
    files.push_back({.name = std::move(info.relative_filename),
                     .bytes = info.size,
                     .xxh3 = checksummed ? std::move(info.file_checksum) : std::string(),
                     .contents = std::move(info.replacement_contents)});
  }
  return files;
}

Result<> RocksStore::hold_deletions() {
  const rocksdb::Status status = db_->DisableFileDeletions();
  return status.ok() ? Result<>() : rocks_error(status, "hold deletions");
}

Result<> RocksStore::resume_deletions() {
#if ROCKSDB_MAJOR >= 9
  const rocksdb::Status status = db_->EnableFileDeletions();
#else
  const rocksdb::Status status = db_->EnableFileDeletions(/*force=*/false);
#endif
  return status.ok() ? Result<>() : rocks_error(status, "resume deletions");
}

}  // namespace firn::metadata
