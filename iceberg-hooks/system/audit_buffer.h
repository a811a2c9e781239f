#pragma once

#include <atomic>
#include <cstddef>
#include <cstdint>
#include <deque>
#include <mutex>
#include <string>

#include "firn/base/ids.h"
#include "firn/base/metrics.h"
#include "firn/gateway/audit.h"
#include "firn/jobs/runner.h"
#include "rows.h"

namespace firn::iceberg::system {

inline constexpr const char* kAuditJob = "audit-table";

/// Holds audit records until they are written.
///
/// Threads: `record` from any io thread, which shares a lock only with `take` and `seen`.
/// Memory: kBytesMax, including what was taken and not released. Further records are dropped and counted.
class AuditBuffer final : public gateway::AuditSink {
 public:
  static constexpr std::size_t kBytesMax = 4 * kFileRowBytes;

  AuditBuffer(std::size_t io_threads, NodeId node);

  void record(const gateway::AuditRecord& record) override;
  /// Its job kAuditJob is then woken whenever a file's worth of rows has come.
  void wake_by(jobs::Runner& runner) { runner_ = &runner; }

  /// Moves the rows to the end of `rows`. Returns how many records were dropped since the last call.
  std::uint64_t take(Rows& rows);
  /// `bytes` of the taken rows have been freed.
  void release(std::size_t bytes) { used_bytes_ -= bytes; }
  /// All records so far, including the dropped ones.
  std::uint64_t seen();
  /// Adds to the metric.
  void count_lost(std::uint64_t records) { lost_.add(records); }

 private:
  struct alignas(64) Lane {
    std::mutex mutex;
    Rows rows;
    std::string row;
    std::uint64_t seen = 0, dropped = 0;
  };
  bool reserve(std::size_t bytes);

  const NodeId node_;
  Counter& lost_;
  std::deque<Lane> lanes_;
  std::atomic<std::size_t> used_bytes_ = 0, untaken_bytes_ = 0;
  std::atomic<jobs::Runner*> runner_ = nullptr;
};

}  // namespace firn::iceberg::system
