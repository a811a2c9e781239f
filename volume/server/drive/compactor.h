#pragma once

#include <chrono>
#include <memory>
#include <optional>
#include <vector>

#include "server/drive/appender.h"

namespace firn::volume {

/// Moves the live records out of segments that are mostly dead, so that those can be recycled.
///
/// Threads: the drive's home thread.
class SegmentCompactor {
 public:
  SegmentCompactor(DriveCore& core, RecordIndex& index, Flusher& flusher, Appender& appender)
      : core_(core), index_(index), flusher_(flusher), appender_(appender) {}

  /// Does nothing while it runs, or while it rests after it found no room. Requires the mutex.
  void start();
  /// Ends that rest, because a segment has been recycled. Requires the mutex.
  void found_room() { rests_until_ = {}; }

 private:
  /// A live record on its way to another segment.
  struct Move {
    RecordKey key;
    RecordRow from;
    RecordRow to;
    std::shared_ptr<OpenSegment> segment;
    std::uint64_t ticket = 0;
    std::uint64_t write = 0;  ///< The flusher's number for the copy.
  };

  Task<> rewrite();
  Task<std::optional<SegmentId>> pick_for_rewriting();
  Task<> empty_segment(SegmentId id);
  Task<std::optional<Move>> move_record(const SummaryEntry& entry, const SegmentIdentity& from,
                                        const std::shared_ptr<DiskFile>& file);
  Task<AsyncTurn::Pass> take_turn_to_repoint(const std::vector<Move>& moves);
  Task<> finish_moves(std::vector<Move> moves);

  DriveCore& core_;
  RecordIndex& index_;
  Flusher& flusher_;
  Appender& appender_;
  bool running_ = false;
  std::chrono::steady_clock::time_point rests_until_;
};

}  // namespace firn::volume
