#pragma once

#include <chrono>
#include <cstdint>
#include <map>
#include <mutex>
#include <set>

#include "firn/base/ids.h"

namespace firn::server {

// Drives that work, but should get no new data: docs/internals/decisions/0086. No I/O and no clock.

struct DriveCondition {
  bool full = false;
  bool stalled = false;  ///< A write has stalled lately.
  bool slow = false;     ///< Writes stall again and again, or one has stalled for long.
  friend bool operator==(const DriveCondition&, const DriveCondition&) = default;
};

/// Derives one drive's condition from samples.
class ConditionMeter {
 public:
  static constexpr std::chrono::seconds kSamplePeriod{1};

  /// `stalled`: writes have waited for the whole last period, and none has ended.
  void sample_writes(bool stalled);
  void sample_space(std::uint64_t free_bytes, std::uint64_t capacity_bytes, std::uint64_t segment_bytes);
  const DriveCondition& condition() const { return condition_; }

 private:
  DriveCondition condition_;
  unsigned penalty_samples_ = 0;
};

/// Whether `drives_to_close` should see the drive. Healthy flash would make a majority of busy disks look like
/// outliers.
inline bool is_compared(const DriveCondition& condition, bool for_metadata) {
  return !for_metadata || condition != DriveCondition{};
}

/// The full drives, and the slow ones unless half of all drives stall: then the cause is the load.
std::set<DriveIndex> drives_to_close(const std::map<DriveIndex, DriveCondition>& drives_in);

/// Whether the other drives are enough to take the writes of the closed ones. Otherwise the store as a whole is full.
inline bool is_minority(std::size_t closed, std::size_t drives_in) { return 2 * closed < drives_in; }

/// The leader's last list of closed drives. It expires, because a leader of an earlier release sends none.
///
/// Threads: any.
class ClosedDrives {
 public:
  using Time = std::chrono::steady_clock::time_point;
  /// Longer than an election.
  static constexpr std::chrono::seconds kLifetime{15};

  void set(std::set<DriveIndex> drives, Time now);
  std::set<DriveIndex> get(Time now) const;

 private:
  mutable std::mutex mutex_;  // Guards both.
  std::set<DriveIndex> drives_;
  Time expires_{};
};

}  // namespace firn::server
