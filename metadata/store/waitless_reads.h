#pragma once

#include <utility>

namespace firn::metadata {

/// While an instance exists, this thread's table reads are limited in number and use only the page cache. A read that
/// would block fails. The scope is the thread because RocksDB passes no caller context to its file system.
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
