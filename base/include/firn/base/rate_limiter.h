#pragma once

#include <algorithm>
#include <chrono>
#include <cstdint>

namespace firn {

/// Holds work to a number of bytes per second. It only computes times: each caller waits in a way that its own
/// shutdown can interrupt.
///
/// Threads: one at a time.
class RateLimiter {
 public:
  using Time = std::chrono::steady_clock::time_point;

  /// Unused time of up to `burst` counts as credit, so that the work itself and late timers do not lower the rate.
  explicit RateLimiter(Time::duration burst = {}) : burst_(burst) {}

  /// The time at which `bytes`, and all earlier ones, are within the rate. A rate of 0 is no limit.
  Time charge(std::uint64_t bytes, std::uint64_t bytes_per_second, Time now) {
    if (bytes_per_second == 0) return now;
    paid_until_ = std::max(paid_until_, now - burst_) + cost(bytes, bytes_per_second);
    return paid_until_;
  }

  /// The result of the last charge at a limited rate.
  Time paid_until() const { return paid_until_; }
  /// Drops any debt and credit, for a new rate.
  void restart(Time now) { paid_until_ = now; }

  static Time::duration cost(std::uint64_t bytes, std::uint64_t bytes_per_second) {
    if (bytes_per_second == 0) return {};
    const std::chrono::duration<double> seconds(static_cast<double>(bytes) / static_cast<double>(bytes_per_second));
    return std::chrono::round<Time::duration>(seconds);
  }

 private:
  Time::duration burst_;
  Time paid_until_;
};

}  // namespace firn
