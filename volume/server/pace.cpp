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
  if (bytes_per_second_ == 0) co_return;
  const auto begun = std::chrono::steady_clock::now();
  const double seconds = static_cast<double>(bytes) / static_cast<double>(bytes_per_second_);
  due_ = std::max(due_, begun) +
         std::chrono::duration_cast<std::chrono::nanoseconds>(std::chrono::duration<double>(seconds));
  for (auto now = begun; due_ - now >= kSleepMin && !stopping_; now = std::chrono::steady_clock::now()) {
    (void)co_await try_sleep(std::min<std::chrono::nanoseconds>(due_ - now, kSleepMax));
  }
}

}  // namespace firn::volume
