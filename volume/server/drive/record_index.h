#pragma once

#include <chrono>
#include <map>
#include <memory>
#include <unordered_map>
#include <vector>

#include "server/drive/core.h"
#include "shard/index.h"

namespace firn::volume {

struct RecordKeyHash {
  std::size_t operator()(const RecordKey& key) const noexcept {
    return std::hash<ExtentId>{}(key.extent) * 31 + key.stripe * 0x9E3779B97F4A7C15ULL + key.shard;
  }
};

/// Finds a drive's records: in the stored index, or among the pending records that are written but not indexed yet.
///
/// Threads: any I/O thread. A turn orders the changes of the stored index.
class RecordIndex {
 public:
  RecordIndex(DriveCore& core, std::shared_ptr<Index> index) : core_(core), index_(std::move(index)) {}

  Task<RecordRow> find(RecordKey key);
  /// Nothing if the answer would need a disk read. Ignores pending records.
  std::optional<Result<RecordRow>> find_cached(const RecordKey& key) { return index_->find_cached(key); }
  Task<std::vector<RecordInfo>> list(RecordKey after, std::size_t limit);
  /// Runs a query of the stored index, which may block on the drive.
  template <class T>
  Task<T> ask(std::function<Result<T>(Index&)> question) {
    std::function<Result<T>()> work = [index = index_, question = std::move(question)] { return question(*index); };
    return core_.calls->run(std::move(work));
  }

  /// Errc::drive_full while the previous change is waiting for space.
  Task<AsyncTurn::Pass> take_turn();
  /// Requires the turn. The `indexed` records stop being pending afterwards. Errc::drive_full: the change is kept, and
  /// written before any other.
  Task<> write(IndexBatch batch, std::vector<Index::Row> indexed = {});
  /// Makes the written changes durable.
  Task<> flush();

  // These require the mutex.
  void add_pending(const RecordKey& key, const RecordRow& row) { pending_.insert_or_assign(key, row); }
  /// False if the record was removed or appended again since it was written at `row`.
  bool is_pending(const RecordKey& key, const RecordRow& row) const;
  void drop_pending(const std::vector<ExtentId>& extents);
  void drop_pending(const RecordKey& key, SetEpoch until);
  std::uint64_t pending_bytes() const;
  void count_written(std::uint64_t bytes) { unindexed_bytes_ += bytes; }
  void flush_when_due();
  /// Whether a change is waiting for space. Appends are then rejected.
  bool is_full() const { return is_full_; }

  bool damaged() const { return index_->damaged(); }
  /// Gives up the stored index, once no call or background work is left.
  std::shared_ptr<Index> release() { return std::move(index_); }

 private:
  struct Change {
    IndexBatch batch;
    std::vector<Index::Row> records;
  };

  std::optional<RecordRow> find_pending(const RecordKey& key);
  std::map<RecordKey, RecordInfo> pending_after(const RecordKey& after) const;
  Task<> write_owed();

  DriveCore& core_;
  std::shared_ptr<Index> index_;  ///< Shared with calls that may outlast the drive.
  AsyncTurn turn_;
  /// The change by which memory is ahead of the index: being written, or waiting for space. Guarded by the turn.
  std::shared_ptr<Change> owed_;
  std::unordered_map<RecordKey, RecordRow, RecordKeyHash> pending_;
  std::uint64_t unindexed_bytes_ = 0;  ///< Appended since the index was last flushed.
  std::chrono::steady_clock::time_point flushed_at_ = std::chrono::steady_clock::now();
  bool is_full_ = false;
};

}  // namespace firn::volume
