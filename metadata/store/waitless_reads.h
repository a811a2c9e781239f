#pragma once

#include <utility>

namespace firn::metadata {

/// While one lives, this thread's reads of the state's tables take what the page cache has, and only a few of them: one
/// that would wait for a drive fails. RocksDB does not tell its file system on whose behalf it reads.
///
/// Threads: the one that made it.
class WaitlessReads {
 public:
  WaitlessReads() : before_(std::exchange(current_, this)) {}
  ~WaitlessReads() { current_ = before_; }
  WaitlessReads(const WaitlessReads&) = delete;
  WaitlessReads& operator=(const WaitlessReads&) = delete;

  /// This thread's; null if its reads may wait.
  static WaitlessReads* current() { return current_; }
  /// Whether the thread has time for another read.
  bool take() { return left_ > 0 && left_-- > 0; }

  /// The file system records each failed read here, because RocksDB does not pass every read error on to its caller.
  void record_failure() { failed_ = true; }
  bool failed() const { return failed_; }

 private:
  /// With checksum and decompression a block takes up to 10 microseconds: half a millisecond in all.
  static constexpr unsigned kReadsMax = 50;
  inline static thread_local WaitlessReads* current_ = nullptr;
  WaitlessReads* before_;
  unsigned left_ = kReadsMax;
  bool failed_ = false;
};

}  // namespace firn::metadata
