#pragma once

#include <chrono>
#include <functional>
#include <string_view>

#include "firn/jobs/job.h"

namespace firn::objects {

/// The longest pause of an idle job, unless it has a reason for another.
inline constexpr std::chrono::milliseconds kIdlePauseMax{60'000};
inline constexpr std::chrono::milliseconds kBusyPause{1'000};

/// A job that polls often while there is work, and at least every `interval`, also after failures.
///
/// It is not fenced: its steps are safe on two nodes at once, and it must start when the drives are too full for a
/// metadata write.
inline jobs::Job maintenance_job(std::string_view name, jobs::Scope scope, std::chrono::milliseconds interval,
                                 std::function<Task<jobs::Outcome>(jobs::Run&)> step) {
  return {.name = std::string(name),
          .scope = scope,
          .interval = interval,
          .step = std::move(step),
          .interval_min = kBusyPause,
          .retry_max = interval,
          .fenced = false};
}

}  // namespace firn::objects
