#pragma once

#include <chrono>
#include <optional>
#include <type_traits>
#include <utility>

#include "firn/base/result.h"

namespace firn {

/// Awaits `attempt()` again, without a pause, while it fails with one of `kCodes`. Returns the last result, after at
/// most `attempts_max` calls.
///
/// `attempt` returns a Task. Make it a named lambda that only calls a coroutine. That coroutine starts after the lambda
/// has returned, so no temporary may bind to one of its reference parameters.
///
///     const auto attempt = [&] { return copy_once(store, request); };
///     co_return co_await retry_on<Errc::source_changed>(kAttemptsMax, attempt);
template <Errc... kCodes, class Attempt>
std::invoke_result_t<Attempt&> retry_on(int attempts_max, Attempt attempt) {
  static_assert(sizeof...(kCodes) > 0, "name the errors to retry");
  for (int attempts = 1;; ++attempts) {
    auto result = co_await attempt();
    const std::optional<Errc> code = result.code();
    if (((code != kCodes) && ...) || attempts >= attempts_max) co_return result;
  }
}

/// Repeats a read-modify-write that lost against another writer, or whose outcome is unknown. Each attempt must read
/// again, and must be harmless if an earlier one took effect.
template <Errc... kOtherCodes, class Attempt>
std::invoke_result_t<Attempt&> retry_on_conflict(int attempts_max, Attempt attempt) {
  return retry_on<Errc::revision_mismatch, Errc::ambiguous, kOtherCodes...>(attempts_max, std::move(attempt));
}

/// A random pause of less than `limit_ms`, which must be positive. It keeps competing writers from retrying in step.
std::chrono::milliseconds random_backoff(int limit_ms);

}  // namespace firn
