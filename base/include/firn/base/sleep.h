#pragma once

#include <chrono>

#include "firn/base/result.h"

namespace firn {

/// Suspends the calling coroutine on a timer of its executor. It yields even if the time has already passed.
/// If the coroutine is cancelled, the wait ends by throwing boost::system::system_error, like any Asio operation.
///
/// A wait that other code must be able to end early needs a timer of its own.
boost::asio::awaitable<void> async_sleep(std::chrono::nanoseconds duration);
boost::asio::awaitable<void> async_sleep_until(std::chrono::steady_clock::time_point deadline);

/// Like `async_sleep`, but a cancellation during the wait is returned as Errc::cancelled.
Task<> try_sleep(std::chrono::nanoseconds duration);

}  // namespace firn
