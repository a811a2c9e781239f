#pragma once

#include <boost/asio/awaitable.hpp>
#include <chrono>
#include <exception>

namespace firn::simulation {

/// Time that passes only when nothing is left to do. While it is on, in this thread, std::chrono's clocks tell it, and
/// an io_context that would wait for its next timer is moved there at once: the product's own timers need no seam.
///
/// The test executable overrides epoll_ctl, epoll_wait, timerfd_create, timerfd_settime, steady_clock::now and
/// system_clock::now. While virtual time is off, the clocks are real, and no timer fires.
class VirtualTime {
 public:
  using Nanoseconds = std::chrono::nanoseconds;

  /// From now on, in this thread.
  VirtualTime();
  ~VirtualTime();
  VirtualTime(const VirtualTime&) = delete;
  VirtualTime& operator=(const VirtualTime&) = delete;

  /// Since it began.
  static Nanoseconds elapsed();
};

boost::asio::awaitable<void> sleep(std::chrono::nanoseconds duration);

/// The completion handler of a spawned coroutine that must not throw.
inline void rethrow(std::exception_ptr thrown) {
  if (thrown) std::rethrow_exception(thrown);
}

}  // namespace firn::simulation
