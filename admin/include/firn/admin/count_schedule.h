#pragma once

#include <chrono>
#include <cstdint>

namespace firn::server {

/// When the objects below full redundancy are counted. While a drive is out that can mean to look at tens of millions
/// of rows: it takes a hundredth of the time at most. When another number of drives is out, it is due at once.
///
/// Threads: one at a time.
class CountSchedule {
 public:
  using Clock = std::chrono::steady_clock;

  bool is_due(Clock::time_point now, std::int64_t drives_out) const {
    return now >= next_ || drives_out != drives_out_;
  }
  void counted(Clock::time_point begun, Clock::time_point ended, std::int64_t drives_out) {
    next_ = ended + (ended - begun) * kPauseFactor;
    drives_out_ = drives_out;
  }

 private:
  static constexpr int kPauseFactor = 100;
  Clock::time_point next_{};
  std::int64_t drives_out_ = 0;  ///< At the last count.
};

}  // namespace firn::server
