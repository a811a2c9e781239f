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
/// Durability: what was written before `flush` began survives it. Everything can be found again in the segments.
/// Damage: whoever meets it is answered Errc::corrupt, and a mark beside the tables has the next `open` say so, too.
/// Memory: a 4 MiB write buffer (more while one is flushed), a share of one block cache for all drives of the process,
/// and 1.8 bytes per record for filters and block indexes, of up to 64 tables.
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

  /// Nothing: the answer needs a disk; ask `find_blocking`. Errc::not_found when there is no such record.
  std::optional<Result<RecordRow>> find_cached(const RecordKey& key);
  Result<RecordRow> find_blocking(const RecordKey& key);

  /// False: it would wait for a flush; the batch was not written, call `write_blocking`. Errc::drive_full, here and
  /// below: nothing was written, and nothing will be until there is space. What was written before stays.
  Result<bool> write_at_once(IndexBatch& batch);
  Result<> write_blocking(IndexBatch& batch);
  /// May block: everything written before is durable when it returns.
  Result<> flush();

  /// May block. Rows in key order from `from` on (inclusive), until `visit` answers false.
  struct Row {
    RecordKey key;
    RecordRow row;
  };
  /// `again`: the same will be asked soon.
  Result<> each_record(const RecordKey& from, const std::function<bool(const Row&)>& visit, bool again = false);
  Result<std::vector<Row>> records_of(const ExtentId& extent);
  Result<> each_segment(const std::function<void(SegmentId, const SegmentRow&)>& visit);
  /// Errc::not_found.
  Result<IndexRow> head();
  /// Errc::not_found.
  Result<RecoveredRow> recovered();
  /// It was rebuilt, and nobody has looked yet for what the segments could not give back.
  Result<bool> rebuilt();
  /// Some answer was Errc::corrupt: to be rebuilt.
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
