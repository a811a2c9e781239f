#pragma once

#include <chrono>
#include <cstdint>
#include <functional>
#include <vector>

#include "firn/jobs/job.h"

namespace firn::changelog {

struct Space {
  struct Drive {
    std::uint64_t capacity_bytes = 0, free_bytes = 0;
  };
  std::vector<Drive> drives;  ///< The drives that are in and responded.
  bool metadata_full = false;
};
/// Called on io thread 0, and only while the logs are large.
using MeasureSpace = std::function<Task<Space>()>;

/// Trims the change logs behind their slowest consumers. A consumer is marked lost if it is more than `age_max` behind,
/// or if the logs outgrow a tenth of the capacity or the free space. The age limit does not apply while `paused`.
jobs::Job trim_job(std::chrono::seconds age_max, MeasureSpace measure, std::function<bool()> paused = {});

}  // namespace firn::changelog
