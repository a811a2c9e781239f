#include "store/commit_gate.h"

#include <utility>

namespace firn::metadata {
namespace {

/// RocksDB reports a sealed memtable on the thread that asked for the flush.
thread_local CommitGate::Lock held_until_flush;

}  // namespace

rocksdb::Status CommitGate::hold_until_flush(Lock lock, const std::function<rocksdb::Status()>& work) {
  held_until_flush = std::move(lock);
  rocksdb::Status status = work();
  held_until_flush = {};
  return status;
}

void CommitGate::OnMemTableSealed(const rocksdb::MemTableInfo&) { held_until_flush = {}; }

}  // namespace firn::metadata
