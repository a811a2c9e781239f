#pragma once

#include <rocksdb/db.h>

#include <atomic>
#include <functional>
#include <memory>
#include <optional>
#include <shared_mutex>
#include <string>
#include <vector>

#include "apply/transaction.h"
#include "rows/key_values.h"
#include "store/commit_gate.h"
#include "store/waitless_reads.h"

namespace firn::metadata {

/// Whether a read may block on a drive. On io threads it may not: a read that misses both the block cache and the page
/// cache is retried on the blocking pool.
enum class Wait : std::uint8_t { allowed, never };

/// The share of the blob files, oldest first, whose bodies a compaction rewrites if there is room.
inline constexpr double kBlobCollectionShare = 0.5;

class RocksStore;

/// The store as a reader sees it: as it is at each read, or one snapshot.
///
/// Threads: one, that which made it. Must not outlive the store.
class RocksReader final : public Reader {
 public:
  RocksReader(const RocksStore& store, Wait wait) : RocksReader(store, wait, nullptr) {}
  /// All reads from one moment.
  static RocksReader snapshot(const RocksStore& store);
  ~RocksReader() override;
  RocksReader(RocksReader&& other) noexcept;

  Result<bool> get(Family family, std::string_view key, std::string& value) const override;
  std::unique_ptr<Cursor> scan(Family family, std::string_view from, std::string_view to) const override;
  void read_ahead(const std::vector<Read>& reads) const override;

  /// Whether a read failed because it would block or take too long. The caller must discard its results.
  bool would_wait() const { return would_wait_ || (waitless_ && waitless_->failed()); }
  /// Whether the cause was a long run of tombstones.
  bool met_removals() const { return met_removals_; }

 private:
  friend class RocksCursor;
  RocksReader(const RocksStore& store, Wait wait, const rocksdb::Snapshot* snapshot);
  /// Counts a scan's steps. Sets `would_wait` once they exceed the budget of an io thread.
  void spend(std::uint64_t steps) const;
  Error too_long() const;
  /// Has the file with a bad block repaired; false where that can't be, or would have to be waited for.
  bool heals(const rocksdb::Status& status) const;
  Error failure(const rocksdb::Status& status) const;

  const RocksStore& store_;
  const rocksdb::Snapshot* snapshot_;
  rocksdb::ReadOptions options_;
  std::optional<WaitlessReads> waitless_;
  mutable bool would_wait_ = false;
  mutable bool met_removals_ = false;
  mutable std::uint64_t steps_left_;
};

/// The metadata state in RocksDB, one column family for each family of rows.
///
/// Threads: any; `commit` from one thread at a time.
/// Durability: `commit` writes only to memory. A flush atomically persists all earlier commits in every family, up to
/// `persisted_index`.
/// Memory: `block_cache_bytes` for reads, and `memtable_bytes` for unflushed writes.
class RocksStore {
 public:
  struct Options {
    std::string directory;
    std::shared_ptr<rocksdb::FileSystem> file_system;  ///< Null: the operating system's.
    std::size_t block_cache_bytes = 64 << 20;
    std::size_t memtable_bytes = 64 << 20;
    bool replaceable = false;  ///< Allows `replace`. Every user must then hold the guard from `use`.
    /// A scan steps over at most this many unflushed tombstones.
    std::uint64_t removals_per_flush = 32'768;
    /// A repeated scan of the same rows steps over about this many, in half a millisecond.
    std::uint64_t removals_worth_a_flush = 1'500;
    double blob_collection_share = kBlobCollectionShare;  ///< Until `fit_blob_collection` (reclaim.h) changes it.
    /// The most that the drives keep in reserve. Files and compactions are sized to fit into a small one.
    std::uint64_t reserve_bytes = 0;
    int background_jobs = 2;  ///< Flushes and compactions at once, from `fit_background_jobs` (reclaim.h) on.
  };
  /// Called on RocksDB's threads. Must return soon.
  struct Events {
    std::function<void()> files_changed;  ///< A flush or compaction has ended.
    /// Called for a corrupt block. Repairs the file from another copy, and returns whether a retry may succeed.
    std::function<bool(const std::string& detail)> heal;
  };

  static Result<std::unique_ptr<RocksStore>> open(Options options, Events events);
  ~RocksStore();
  RocksStore(const RocksStore&) = delete;
  RocksStore& operator=(const RocksStore&) = delete;

  /// Writes all changes at once.
  Result<> commit(const Transaction& transaction);

  /// A guard against `replace`. Free if the store is not replaceable. Check `is_open` after taking it.
  std::shared_lock<std::shared_mutex> use() const;
  bool is_open() const { return db_ != nullptr; }
  /// Closes the store once it is unused, calls `work` to replace its files, and reopens it. After a failure it stays
  /// closed.
  Result<> replace(const std::function<Result<>()>& work);
  /// How often it was replaced.
  std::uint64_t generation() const { return generation_.load(std::memory_order_acquire); }

  /// Makes everything committed so far durable.
  Result<> flush();
  /// Begins a flush and does not wait.
  Result<> begin_flush();
  /// Starts a flush after a scan met a long run of tombstones, if there are enough. From any thread.
  void shed_removals();
  /// Flushes, and compacts all of a family. A cancelled compaction is no error.
  Result<> compact(Family family, const rocksdb::CompactRangeOptions& options);
  /// The applied index of the state as it is on drives.
  Result<std::uint64_t> persisted_index() const;

  /// A file of the state as it is on drives now.
  struct LiveFile {
    std::string name;
    std::uint64_t bytes = 0;
    std::string xxh3;  ///< Eight raw bytes. Empty for files without a RocksDB checksum (CURRENT, MANIFEST, OPTIONS).
    std::string contents;  ///< Set for CURRENT, since the file may have changed.
  };
  Result<std::vector<LiveFile>> live_files() const;
  /// No file vanishes between the two calls.
  Result<> hold_deletions();
  Result<> resume_deletions();

  rocksdb::DB& db() const { return *db_; }
  rocksdb::ColumnFamilyHandle* handle(Family family) const { return handles_[static_cast<std::size_t>(family)]; }
  const Options& options() const { return options_; }
  const Events& events() const { return events_; }

 private:
  class Listener;
  RocksStore(Options options, Events events);
  Result<> open();
  void close();
  Result<> count_removals(std::uint64_t removals);

  Options options_;
  Events events_;
  std::unique_ptr<rocksdb::Env> env_;
  std::shared_ptr<Listener> listener_;
  const std::shared_ptr<CommitGate> gate_ = std::make_shared<CommitGate>();
  std::unique_ptr<rocksdb::DB> db_;
  std::vector<rocksdb::ColumnFamilyHandle*> handles_;
  mutable std::shared_mutex replacing_;
  std::atomic<std::uint64_t> generation_{0};
  std::atomic<std::uint64_t> removals_{0};  ///< Current objects removed since removals last triggered a flush.
};

/// Converts a RocksDB status to an Error.
Error rocks_error(const rocksdb::Status& status, std::string_view doing);

}  // namespace firn::metadata
