#pragma once

#include <algorithm>
#include <boost/asio/redirect_error.hpp>
#include <boost/asio/steady_timer.hpp>
#include <boost/asio/this_coro.hpp>
#include <boost/asio/use_awaitable.hpp>
#include <chrono>

#include "firn/base/random_bytes.h"
#include "firn/base/result.h"

namespace firn::iceberg {

/// Paces the retries of a compare-and-swap that another node won.
class Backoff {
 public:
  /// Waits a random, growing time. Errc::slow_down when the attempts are used up.
  Task<> wait() {
    if (++attempts_ == kAttemptsMax) co_return client_error(Errc::slow_down, "Too many concurrent changes. Retry");
    const int range_ms = std::min(kPauseMaxMs, 4 * attempts_);
    boost::asio::steady_timer timer(co_await boost::asio::this_coro::executor,
                                    std::chrono::milliseconds(random_uuid().bytes[0] % range_ms));
    boost::system::error_code failure;
    co_await timer.async_wait(boost::asio::redirect_error(boost::asio::use_awaitable, failure));
    if (failure) co_return Errc::cancelled;
    co_return Unit{};
  }

 private:
  /// Each lost attempt means that another change succeeded, so this is reached only under sustained contention.
  static constexpr int kAttemptsMax = 100;
  static constexpr int kPauseMaxMs = 32;
  int attempts_ = 0;
};

}  // namespace firn::iceberg
