#pragma once

#include <chrono>

#include "firn/jobs/job.h"

/// For a job whose step is a loop, because it must clean up when the leadership ends. The status and the metrics count
/// each pass of the loop as a step.
///
/// Threads: io thread 0, inside the step.
namespace firn::jobs {

void begin_pass(Run& run);
/// Logs a failure once. The job is shown as waiting until the next `begin_pass`, which is due after `rest`.
void end_pass(Run& run, const Result<Outcome>& outcome, std::chrono::milliseconds rest);

}  // namespace firn::jobs
