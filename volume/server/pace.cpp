#include "server/pace.h"

#include <algorithm>

#include "firn/base/sleep.h"

namespace firn::volume {
namespace {

/// Shorter sleeps cost more in wake-ups than they even out.
constexpr std::chrono::milliseconds kSleepMin{5};
/// A stopping drive waits no longer than this for a sleeper.
constexpr std::chrono::milliseconds kSleepMax{50};

}  // namespace

boost::asio::awaitable<void> Pace::spent(std::uint64_t bytes) {
  const auto begun = std::chrono::steady_clock::now();
  const auto due = limiter_.charge(bytes, bytes_per_second_, begun);
  for (auto now = begun; due - now >= kSleepMin && !stopping_; now = std::chrono::steady_clock::now()) {
    (void)co_await try_sleep(std::min<std::chrono::nanoseconds>(due - now, kSleepMax));
  }
}

}  // namespace firn::volume
