#pragma once

#include <boost/asio/awaitable.hpp>
#include <boost/asio/io_context.hpp>
#include <chrono>
#include <cstdint>
#include <functional>
#include <memory>

#include "disk/drive_calls.h"
#include "disk/pending_requests.h"
#include "firn/base/buffer.h"

namespace firn::volume {

/// The counterpart of UringLoop without io_uring: runs system calls on their drive's threads and resumes the callers on
/// one io thread.
///
/// Threads: used on the thread that runs `context`; destroyed after that thread has ended.
/// Each drive has up to `drive_threads_max` threads for reads and as many for writes and flushes. A hung drive blocks
/// no other drive, and a frozen file system still serves reads.
class ThreadLoop {
 public:
  struct Call {
    /// Returns a count or -errno. May outlive the caller, so it owns all that it uses except `memory`.
    std::function<std::int32_t()> run;
    ByteView memory;
    bool changes = false;  ///< A write or a flush.
  };

  ThreadLoop(boost::asio::io_context& context, std::chrono::milliseconds timeout, unsigned drive_threads_max);
  ~ThreadLoop();
  ThreadLoop(const ThreadLoop&) = delete;
  ThreadLoop& operator=(const ThreadLoop&) = delete;

  /// Yields the call's result, or -ETIME as PendingRequests describes.
  boost::asio::awaitable<std::int32_t> request(DriveCalls& drive, Call call);

 private:
  struct Mailbox;
  void start(DriveCalls& drive, Completion& completion, Call call);
  void deliver();

  boost::asio::io_context& context_;
  const unsigned drive_threads_max_;
  PendingRequests pending_;
  const std::shared_ptr<Mailbox> mailbox_;  ///< Shared with calls, which outlive the loop on a hung drive.
};

}  // namespace firn::volume
