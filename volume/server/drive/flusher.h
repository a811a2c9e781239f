#pragma once

#include <chrono>
#include <memory>
#include <vector>

#include "server/drive/record_index.h"

namespace firn::volume {

/// Written but not flushed: appends wait beyond it. A crash costs at most this much scanning.
inline constexpr std::uint64_t kUnsyncedBytesMax = 64ULL << 20;
/// A flush is started in the background, so that the one a client waits for finds little left to do.
inline constexpr std::uint64_t kUnsyncedBytesSoft = 16ULL << 20;

/// Makes written records durable with one flush for all waiting writers, and then adds them to the index.
///
/// Threads: any I/O thread.
class Flusher {
 public:
  /// A client's record on its way into the index.
  struct Written {
    RecordKey key;
    RecordRow row;
    std::shared_ptr<OpenSegment> segment;
    std::uint64_t ticket = 0;
  };

  Flusher(DriveCore& core, RecordIndex& index) : core_(core), index_(index) {}

  // These require the mutex.
  bool has_room(std::uint64_t record_bytes) const { return unsynced_bytes_ + record_bytes <= kUnsyncedBytesMax; }
  /// The record is readable from now on, and is indexed after the next flush.
  void add(Written record, std::uint64_t record_bytes);
  /// For a drive that has stopped. Its next start finds these records by a scan.
  void forget_records() {
    unsynced_.clear();
    unsettled_.clear();
  }
  /// Counts a write that its caller will index. Returns its number.
  std::uint64_t count_written(std::uint64_t record_bytes);
  std::uint64_t written() const { return written_; }  ///< The number of the last write.
  bool is_durable(std::uint64_t write) const { return write <= durable_; }
  void flush_in_background();

  /// Returns when the writes up to that number are durable.
  Task<> flush_to(std::uint64_t target);
  Task<> flush_now();
  /// Adds the flushed records to the index.
  Task<> settle();

 private:
  struct Flush {
    std::vector<std::shared_ptr<OpenSegment>> segments;
    std::vector<Written> records;
    std::uint64_t target = 0;
    std::uint64_t bytes = 0;
  };

  boost::asio::awaitable<void> gather_writes();
  Flush take_flush();  ///< Requires the mutex.
  Task<> run_flush(Flush flush);
  /// Forgets the earlier copy of a record that was appended again. Requires the mutex.
  void forget_copy(const Result<RecordRow>& copy, std::chrono::steady_clock::time_point now, IndexBatch& batch);

  DriveCore& core_;
  RecordIndex& index_;
  std::vector<Written> unsynced_;
  std::vector<Written> unsettled_;    ///< Flushed, but not yet in the index.
  std::uint64_t unsynced_bytes_ = 0;  ///< Written or being flushed.
  std::uint64_t written_ = 0;
  std::uint64_t durable_ = 0;
  bool flushing_ = false;
  bool background_flush_ = false;  ///< Requested, but not started yet.
};

}  // namespace firn::volume
