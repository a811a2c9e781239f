#pragma once

#include <boost/asio/io_context.hpp>
#include <boost/asio/steady_timer.hpp>
#include <chrono>
#include <cstdint>
#include <list>
#include <memory>
#include <optional>

#include "disk/completion.h"
#include "disk/drive_calls.h"
#include "firn/base/buffer.h"
#include "firn/base/held_memory.h"

namespace firn::volume {

/// The reads, writes and flushes that one io thread waits for, with their timeout. A request completes with -ETIME when
/// its drive has finished neither it nor another of its kind for `timeout`. Its memory and its drive's lock stay held
/// until it really ends.
///
/// Threads: the one that runs `context`. Memory: 100 bytes for each request at the peak.
class PendingRequests {
 public:
  /// May outlive the coroutine that waits for it.
  struct Request {
    Completion* waiter = nullptr;  ///< Null after the timeout.
    DriveCalls* drive = nullptr;
    ByteView memory;
    bool changes = false;       ///< A write or a flush.
    std::uint64_t answers = 0;  ///< The drive's count of completions of this kind at the last check.
    unsigned since = 0;         ///< The step in which it began, or in which that count last changed.
    std::list<Request>::iterator place;
    std::optional<HeldMemory> held;
    std::shared_ptr<void> lock;
  };

  PendingRequests(boost::asio::io_context& context, std::chrono::milliseconds timeout)
      : timeout_(timeout), timer_(context) {}

  /// The caller has counted the request with `drive.begin_request()`.
  Request& add(DriveCalls& drive, Completion& waiter, ByteView memory, bool changes);
  /// Resumes the waiter, if there still is one.
  void complete(Request& request, std::int32_t result);
  /// At shutdown: the requests that have not ended, each holding its memory.
  std::list<Request> abandon();

 private:
  void watch();
  void time_out_overdue();

  const std::chrono::milliseconds timeout_;
  boost::asio::steady_timer timer_;
  bool watching_ = false;
  unsigned steps_ = 0;
  std::list<Request> active_;  ///< Oldest first.
  std::list<Request> timed_out_;
  std::list<Request> free_;
};

}  // namespace firn::volume
