#pragma once

#include <chrono>
#include <concepts>
#include <cstdint>
#include <type_traits>
#include <utility>

#include "firn/base/result.h"

namespace firn {

/// Pauses that double with each consecutive failure.
struct Backoff {
  /// `first` after one failure, and never more than `max`.
  std::chrono::milliseconds after(std::uint64_t failures) const;

  std::chrono::milliseconds first{}, max{};
};

/// For a compare-and-swap that another writer won.
inline constexpr Backoff kConflictBackoff{std::chrono::milliseconds(2), std::chrono::milliseconds(32)};

/// Counts and paces the attempts of one operation.
///
///     for (Retry retry(kAttemptsMax, kConflictBackoff);;) {
///       auto stored = co_await store_once();
///       if (!retry.again_on(stored, Errc::revision_mismatch)) co_return stored;
///       CO_TRY(co_await retry.pause());
///     }
class Retry {
 public:
  explicit Retry(int attempts_max, Backoff backoff = {}) : attempts_max_(attempts_max), backoff_(backoff) {}

  /// Counts a failure. False if the attempts are used up.
  [[nodiscard]] bool again() { return ++failures_ < attempts_max_; }
  /// The same if `result` is one of these errors, and otherwise false.
  template <class T>
  [[nodiscard]] bool again_on(const Result<T>& result, Errc code, std::same_as<Errc> auto... others) {
    return ((result.code() == code) || ... || (result.code() == others)) && again();
  }
  int failures() const { return failures_; }

  /// Between half and all of the backoff, so that competitors do not retry in step.
  std::chrono::milliseconds random_pause() const;
  /// Sleeps for a `random_pause`. Errc::cancelled if the coroutine is cancelled.
  Task<> pause() const;

 private:
  int attempts_max_;
  int failures_ = 0;
  Backoff backoff_;
};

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
  for (Retry retry(attempts_max);;) {
    auto result = co_await attempt();
    if (!retry.again_on(result, kCodes...)) co_return result;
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
