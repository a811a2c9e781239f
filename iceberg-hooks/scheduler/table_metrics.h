#pragma once

#include "firn/base/metrics.h"
#include "records.h"

namespace firn::iceberg {

/// docs/operations/metrics.md lists them. None has a label per table.
struct TableMetrics {
  Gauge& running;
  Gauge& requests;
  Gauge& lag_seconds;
  Gauge& cpu_budget_percent;
  Counter& takeovers;
  Counter& interruptions;
  Counter& load_failures;
  Counter& poll_failures;
  Histogram& pauses;
};
TableMetrics& table_metrics();

/// Counts a finished job. Ignores dry runs.
void count_job(const JobRecord& record);
/// Adds the counts of a report, such as `files_removed`, to those of `job`.
void count_work(JobId job, const Counts& counts);

}  // namespace firn::iceberg
