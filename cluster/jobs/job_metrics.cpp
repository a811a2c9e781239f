#include "job_metrics.h"

namespace firn::jobs {

JobMetrics::JobMetrics(MetricRegistry& registry, const MetricLabels& labels)
    : runs_(registry.counter("firn_job_runs_total", "Runs of a background job on this node", labels)),
      failures_(registry.counter("firn_job_failures_total", "Runs of a background job that failed", labels)),
      seconds_(registry.histogram("firn_job_run_seconds", "Duration of a background job's runs", labels,
                                  {0.01, 0.1, 1, 10, 60, 600, 3'600, 86'400})),
      active_(registry.gauge("firn_job_active", "Whether this node is responsible for the job", labels)),
      done_(registry.gauge("firn_job_progress_done", "Work done in the job's current or latest run", labels)),
      planned_(registry.gauge("firn_job_progress_planned", "Work planned for that run, if known", labels)),
      last_success_(registry.gauge("firn_job_last_success_seconds",
                                   "End of the job's latest successful run on this node, in Unix time", labels)) {
  last_success_.unset();
  set_active(false);
}

void JobMetrics::set_active(bool active) {
  active_.set(active ? 1 : 0);
  done_.unset();
  planned_.unset();
}

void JobMetrics::set_progress(Progress progress) {
  done_.set(static_cast<std::int64_t>(progress.done));
  if (progress.total == 0) {
    planned_.unset();
  } else {
    planned_.set(static_cast<std::int64_t>(progress.total));
  }
}

void JobMetrics::count(const LastStep& step) {
  runs_.add();
  seconds_.observe(std::chrono::duration<double>(step.duration).count());
  if (step.result == StepResult::failed) {
    failures_.add();
  } else if (step.result != StepResult::cancelled) {
    last_success_.set(step.finished_ms / 1'000);
  }
}

void JobMetrics::count_skipped(UnixMs time_ms) {
  runs_.add();
  last_success_.set(time_ms / 1'000);
}

}  // namespace firn::jobs
