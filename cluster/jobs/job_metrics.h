#pragma once

#include "firn/base/metrics.h"
#include "firn/jobs/status.h"

namespace firn::jobs {

/// The metrics of one job, or of one metadata group's copy of it. docs/operations/metrics.md lists them.
class JobMetrics {
 public:
  JobMetrics(MetricRegistry& registry, const MetricLabels& labels);

  /// Progress is left out of a scrape while the job is not this node's.
  void set_active(bool active);
  void set_progress(Progress progress);
  void count(const LastStep& step);
  /// A step that was skipped counts as a successful run, but has no duration.
  void count_skipped(UnixMs time_ms);

 private:
  Counter& runs_;
  Counter& failures_;
  Histogram& seconds_;
  Gauge& active_;
  Gauge& done_;
  Gauge& planned_;
  Gauge& last_success_;
};

}  // namespace firn::jobs
