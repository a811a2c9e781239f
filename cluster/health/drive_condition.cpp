#include "firn/cluster/health/drive_condition.h"

#include <algorithm>
#include <utility>

namespace firn::server {
namespace {

/// A stalled sample takes this many good ones to outweigh. So a drive turns slow if it stalls for a tenth of the time.
constexpr unsigned kStallPenalty = 9;
/// Five seconds in a row.
constexpr unsigned kSlowPenalty = 5 * kStallPenalty;
/// A slow drive is used again after five minutes without a stall, at the latest.
constexpr unsigned kStallPenaltyMax = 300;

}  // namespace

void ConditionMeter::sample_writes(bool stalled) {
  if (stalled) {
    penalty_samples_ = std::min(penalty_samples_ + kStallPenalty, kStallPenaltyMax);
  } else if (penalty_samples_ > 0) {
    --penalty_samples_;
  }
  condition_.stalled = penalty_samples_ > 0;
  condition_.slow = penalty_samples_ >= kSlowPenalty || (condition_.slow && condition_.stalled);
}

void ConditionMeter::sample_space(std::uint64_t free_bytes, std::uint64_t capacity_bytes, std::uint64_t segment_bytes) {
  // The margin closes the drive before a write fails. The gap keeps it from reopening with each deletion.
  const std::uint64_t margin_bytes = std::max(capacity_bytes / 100, segment_bytes / 2);
  condition_.full = free_bytes < (condition_.full ? 2 * margin_bytes : margin_bytes);
}

std::set<DriveIndex> drives_to_close(const std::map<DriveIndex, DriveCondition>& drives_in) {
  const auto stalled = std::ranges::count_if(drives_in, [](const auto& drive) { return drive.second.stalled; });
  const bool are_outliers = is_minority(static_cast<std::size_t>(stalled), drives_in.size());
  std::set<DriveIndex> closed;
  for (const auto& [index, condition] : drives_in) {
    if (condition.full || (condition.slow && are_outliers)) closed.insert(index);
  }
  return closed;
}

void ClosedDrives::set(std::set<DriveIndex> drives, Time now) {
  const std::lock_guard lock(mutex_);
  drives_ = std::move(drives);
  expires_ = now + kLifetime;
}

std::set<DriveIndex> ClosedDrives::get(Time now) const {
  const std::lock_guard lock(mutex_);
  return now < expires_ ? drives_ : std::set<DriveIndex>();
}

}  // namespace firn::server
