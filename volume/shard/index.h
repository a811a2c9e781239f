#pragma once

#include <atomic>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "firn/base/result.h"
#include "shard/index_format.h"

namespace rocksdb {
class DB;
class Env;
class EventListener;
class WriteBatch;
}  // namespace rocksdb

namespace firn::volume {

class FlushWatch;

/// Changes that reach the index together, or not at all.
class IndexBatch {
 public:
  IndexBatch();
  ~IndexBatch();
  IndexBatch(IndexBatch&&) noexcept;
  IndexBatch& operator=(IndexBatch&&) noexcept;
  void put(const RecordKey& key, const RecordRow& row);
  void remove(const RecordKey& key);
  void put(SegmentId segment, const SegmentRow& row);
  void put(const IndexRow& row);
  void put(const RecoveredRow& row);
  void remove_recovered();
  void put_rebuilt();
  void remove_rebuilt();

 private:
  friend class Index;
  std::unique_ptr<rocksdb::WriteBatch> batch_;
};

/// Where the records of one drive are: a RocksDB without a log of its own.
///
/// Threads: any; calls marked "may block" belong on the blocking pool.
/// Durability: `flush` persists all writes made before it began. The index can be rebuilt from the segments.
/// Damage: the call that finds it fails with Errc::corrupt, and a marker file makes the next `open` fail likewise.
/// Memory: a 4 MiB write buffer (more during a flush), a share of the process-wide block cache, and 1.8 bytes per
/// record for the filters and block indexes of up to 64 tables.
class Index {
 public:
  struct Options {
    std::string directory;
    rocksdb::Env* env = nullptr;  ///< Tests keep the index in memory. Null: the machine's files.
    /// A table file is opened again when needed; each open one holds its filter and block index in memory.
    int open_files_max = 64;
    std::shared_ptr<rocksdb::EventListener> listener = nullptr;  ///< For tests.
  };

  /// May block. Errc::corrupt when it can't be used: rebuild it.
  static Result<std::unique_ptr<Index>> open(const Options& options);
  /// Removes all of it; may block.
  static Result<> destroy(const Options& options);
  ~Index();

  /// Nothing if the lookup needs disk I/O: call `find_blocking`. Errc::not_found if there is no such record.
  std::optional<Result<RecordRow>> find_cached(const RecordKey& key);
  Result<RecordRow> find_blocking(const RecordKey& key);

  /// False if the write would wait for a flush: nothing was written, so call `write_blocking`. Errc::drive_full, here
  /// and below: nothing is written until there is space. Earlier writes are kept.
  Result<bool> write_at_once(IndexBatch& batch);
  Result<> write_blocking(IndexBatch& batch);
  /// May block: everything written before is durable when it returns.
  Result<> flush();

  /// May block. Visits rows in key order, starting at `from`, until `visit` returns false.
  struct Row {
    RecordKey key;
    RecordRow row;
  };
  /// `again`: the same rows will be read again soon.
  Result<> each_record(const RecordKey& from, const std::function<bool(const Row&)>& visit, bool again = false);
  Result<std::vector<Row>> records_of(const ExtentId& extent);
  Result<> each_segment(const std::function<void(SegmentId, const SegmentRow&)>& visit);
  /// Errc::not_found.
  Result<IndexRow> head();
  /// Errc::not_found.
  Result<RecoveredRow> recovered();
  /// Whether the index was rebuilt and has not yet been checked for unrecoverable records.
  Result<bool> rebuilt();
  /// Whether any call returned Errc::corrupt, so that the index must be rebuilt.
  bool damaged() const { return damaged_; }

 private:
  explicit Index(const Options& options);
  template <class T>
  Result<T> noted(Result<T> answer);

  const Options options_;
  std::atomic<bool> damaged_{false};
  std::shared_ptr<FlushWatch> flushes_;
  std::unique_ptr<rocksdb::DB> db_;
};

}  // namespace firn::volume
