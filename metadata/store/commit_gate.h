#pragma once

#include <rocksdb/listener.h>

#include <functional>
#include <mutex>

namespace firn::metadata {

/// Keeps commits out of the start of a manual compaction. RocksDB before 8.1 selects the families to flush before it
/// stops writes, so it could persist only a part of a concurrent commit (docs/internals/rocksdb.md).
///
/// Threads: any. Must be a listener of the database.
class CommitGate final : public rocksdb::EventListener {
 public:
  using Lock = std::unique_lock<std::mutex>;

  /// Excludes other commits and the start of a compaction.
  Lock lock() { return Lock(mutex_); }

  /// Calls `work`, and releases `lock` as soon as that call seals a memtable: by then RocksDB has stopped writes
  /// itself.
  static rocksdb::Status hold_until_flush(Lock lock, const std::function<rocksdb::Status()>& work);

  const char* Name() const override { return "firn.commit_gate"; }
  void OnMemTableSealed(const rocksdb::MemTableInfo&) override;

 private:
  std::mutex mutex_;
};

}  // namespace firn::metadata
