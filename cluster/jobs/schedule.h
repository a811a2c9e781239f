#pragma once

#include <algorithm>
#include <chrono>

#include "firn/jobs/job.h"

namespace firn::jobs {

/// The pauses between a job's steps, as `Job` describes them.
class Schedule {
 public:
  using Pause = std::chrono::milliseconds;
  static constexpr Pause kFirstRetry{1'000};

  explicit Schedule(const Job& job)
      : shortest_(std::min(job.interval_min.value_or(job.interval), job.interval)),
        longest_(job.interval),
        retry_max_(job.retry_max),
        pause_(shortest_) {}

  Pause after(Outcome::Kind outcome) {
    retry_ = {};
    pause_ = outcome == Outcome::Kind::idle ? std::min(2 * pause_, longest_) : shortest_;
    return outcome == Outcome::Kind::more ? Pause{} : pause_;
  }
  Pause after_failure() {
    retry_ = std::min(std::max(2 * retry_, kFirstRetry), retry_max_);
    return retry_;
  }

 private:
  Pause shortest_, longest_, retry_max_;
  Pause pause_;
  Pause retry_{};
};

}  // namespace firn::jobs
