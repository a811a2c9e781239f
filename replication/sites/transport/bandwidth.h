#pragma once

#include <algorithm>
#include <array>
#include <atomic>
#include <chrono>
#include <cstddef>
#include <cstdint>
#include <mutex>

#include "firn/base/rate_limiter.h"
#include "firn/metadata/groups.h"

namespace firn::replication {

/// Paces the bytes that a node pulls. Each metadata group has an equal share of the site's limit.
///
/// Threads: any.
class Bandwidth {
 public:
  using Time = std::chrono::steady_clock::time_point;

  void note_leadership(metadata::GroupId group) {
    const std::lock_guard lock(mutex_);
    leads_until_[group.value % metadata::kGroupsMax] = std::chrono::steady_clock::now() + kLeadershipLifetime;
  }

  /// 0: no limit.
  void set_limit(std::uint64_t site_bytes_per_second, std::uint16_t groups) {
    const Time now = std::chrono::steady_clock::now();
    const std::lock_guard lock(mutex_);
    const auto led = std::ranges::count_if(leads_until_, [now](Time until) { return until > now; });
    const std::uint64_t share = site_bytes_per_second / groups * std::clamp<std::uint64_t>(led, 1, groups);
    const std::uint64_t rate = site_bytes_per_second == 0 ? 0 : std::max<std::uint64_t>(share, 1);
    if (bytes_per_second_.exchange(rate) != rate) limiter_.restart(now);
  }

  /// This node's share. 0: no limit.
  std::uint64_t bytes_per_second() const { return bytes_per_second_; }

  /// The most to read at once, so that concurrent transfers take turns.
  std::size_t piece_bytes() const {
    const std::uint64_t rate = bytes_per_second_;
    return rate == 0 ? SIZE_MAX : std::max<std::uint64_t>(rate / kPiecesPerSecond, kPieceBytesMin);
  }

  /// Counts bytes that were read, and returns when their reader may continue.
  Time charge(std::size_t bytes) {
    const std::uint64_t rate = bytes_per_second_;
    if (rate == 0) return {};
    const Time now = std::chrono::steady_clock::now();
    const std::lock_guard lock(mutex_);
    return limiter_.charge(bytes, rate, now);
  }

 private:
  static constexpr std::chrono::seconds kLeadershipLifetime{10};
  static constexpr std::chrono::milliseconds kBurst{100};
  static constexpr std::uint64_t kPiecesPerSecond = 50, kPieceBytesMin = 1024;

  std::atomic<std::uint64_t> bytes_per_second_ = 0;
  std::mutex mutex_;
  std::array<Time, metadata::kGroupsMax> leads_until_{};  // Guarded by mutex_.
  RateLimiter limiter_{kBurst};                           // Guarded by mutex_.
};

}  // namespace firn::replication
