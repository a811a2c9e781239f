#pragma once

#include <atomic>
#include <cstdint>
#include <deque>
#include <functional>
#include <memory>
#include <mutex>

namespace firn::volume {

/// Runs blocking calls in order on a bounded number of spare threads, so calls that hang delay only this queue.
///
/// Threads: any.
class CallQueue : public std::enable_shared_from_this<CallQueue> {
 public:
  void post(std::function<void()> call, unsigned threads_max);
  /// How many calls have returned.
  std::uint64_t returned() const { return returned_; }
  /// Whether calls wait only because the process could not start a thread for them. If so, tries again to start one.
  bool waits_for_thread();

 private:
  void serve();

  std::mutex mutex_;
  std::deque<std::function<void()>> waiting_;
  unsigned requested_ = 0;  ///< Threads, including those that have not started yet.
  unsigned running_ = 0;
  std::atomic<std::uint64_t> returned_{0};
};

}  // namespace firn::volume
