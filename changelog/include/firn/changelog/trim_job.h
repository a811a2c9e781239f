#pragma once

#include <chrono>

#include "firn/jobs/job.h"

namespace firn::changelog {

/// Trims the change logs behind their slowest consumers. A consumer that is more than `age_max` behind is marked lost.
jobs::Job trim_job(std::chrono::seconds age_max);

}  // namespace firn::changelog
