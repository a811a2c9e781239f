#pragma once

#include <atomic>
#include <chrono>
#include <cstdint>

namespace firn {

/// The throughput of background work over the last few seconds, in bytes per second.
///
/// Threads: `count` from one at a time, the rest from any.
class RateMeter {
 public:
  using Time = std::chrono::steady_clock::time_point;
  static constexpr std::chrono::seconds kWindow{5};

  /// Adds `bytes` completed by `now`. Call it periodically with 0 when idle, or the last rate persists.
  void count(std::uint64_t bytes, Time now) {
    total_ += bytes;
    window_bytes_ += bytes;
    if (now - window_since_ < kWindow) return;
    const auto seconds = std::chrono::duration<double>(now - window_since_).count();
    rate_ = static_cast<std::uint64_t>(static_cast<double>(window_bytes_) / seconds);
    window_since_ = now;
    window_bytes_ = 0;
  }
  std::uint64_t total_bytes() const { return total_.load(); }
  std::uint64_t bytes_per_second() const { return rate_.load(); }

 private:
  std::atomic<std::uint64_t> total_{0}, rate_{0};
  std::uint64_t window_bytes_ = 0;
  Time window_since_{};
};

}  // namespace firn
