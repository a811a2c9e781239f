#pragma once

#include <algorithm>
#include <chrono>

#include "firn/base/retry.h"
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
        backoff_{kFirstRetry, job.retry_max},
        pause_(shortest_) {}

  Pause after(Outcome::Kind outcome) {
    failures_ = 0;
    pause_ = outcome == Outcome::Kind::idle ? std::min(2 * pause_, longest_) : shortest_;
    return outcome == Outcome::Kind::more ? Pause{} : pause_;
  }
  Pause after_failure() { return backoff_.after(++failures_); }

 private:
  Pause shortest_, longest_;
  Backoff backoff_;
  Pause pause_;
  std::uint64_t failures_ = 0;
};

}  // namespace firn::jobs
