#pragma once

#include <chrono>
#include <memory>
#include <optional>
#include <vector>

#include "server/drive/compactor.h"

namespace firn::volume {

/// Seals full segments, recycles dead ones after a grace period, and starts compaction.
///
/// Threads: the drive's home thread.
class Janitor {
 public:
  Janitor(DriveCore& core, RecordIndex& index, Flusher& flusher, SegmentSupply& supply, SegmentCompactor& compactor);

  /// Requests a pass, from any thread. Requires the mutex.
  void wake();
  void cancel_timer() { grace_timer_.cancel(); }

 private:
  Task<> run();
  Task<> seal_closing();
  Task<std::optional<std::vector<SummaryEntry>>> summary_of(std::shared_ptr<OpenSegment> segment);
  Task<> seal(std::shared_ptr<OpenSegment> segment);
  Task<> write_summary(const OpenSegment& segment, const std::vector<SummaryEntry>& entries);
  std::vector<SegmentId> due_for_recycling(std::chrono::steady_clock::time_point now);  ///< Requires the mutex.
  Task<> forget_records(std::vector<SegmentId> dead);
  Task<> recycle_dead();
  void wake_at(std::chrono::steady_clock::time_point when);

  DriveCore& core_;
  RecordIndex& index_;
  Flusher& flusher_;
  SegmentSupply& supply_;
  SegmentCompactor& compactor_;
  boost::asio::steady_timer grace_timer_;
  bool wanted_ = false;
  bool running_ = false;
};

}  // namespace firn::volume
