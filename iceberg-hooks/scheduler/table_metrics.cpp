#include "table_metrics.h"

#include <string>
#include <vector>

#include "job_kinds.h"

namespace firn::iceberg {
namespace {

MetricLabels labels_of(JobId job) { return {{"job_name", std::string(kind_of(job).name)}}; }

Counter& runs(JobId job, JobOutcome outcome) {
  MetricLabels labels = labels_of(job);
  labels.emplace_back("outcome", to_string(outcome));
  return metrics().counter("firn_table_jobs_total", "Table maintenance jobs that finished on this node.", labels);
}

void observe(const std::string& name, const std::string& help, JobId job, double milliseconds) {
  static const std::vector<double> kBounds{0.01, 0.1, 1, 10, 60, 600, 3600};
  metrics().histogram(name, help, labels_of(job), kBounds).observe(milliseconds / 1000);
}

TableMetrics register_metrics() {
  // An alert on the rate of failures needs the counter to exist before the first one.
  for (const JobKind& kind : job_kinds()) {
    for (const auto outcome : {JobOutcome::unchanged, JobOutcome::changed, JobOutcome::failed}) runs(kind.id, outcome);
  }
  MetricRegistry& all = metrics();
  return {all.gauge("firn_table_jobs_running", "Table maintenance jobs that are running on this node."),
          all.gauge("firn_table_requests", "Requested table jobs of the cluster that have not finished."),
          all.gauge("firn_table_queue_lag_seconds", "How long the most overdue table has waited for a node."),
          all.gauge("firn_table_cpu_budget_percent", "CPU that table jobs may use now, in percent of one core."),
          all.counter("firn_table_job_takeovers_total", "Table jobs that this node took over from a lost attempt."),
          all.counter("firn_table_job_interruptions_total", "Table jobs on this node that ended before their result."),
          all.counter("firn_table_load_failures_total", "Automatic checks that could not load their table."),
          all.counter("firn_table_poll_failures_total", "Failed polls of remote catalogs and their tables."),
          all.histogram("firn_table_job_pause_seconds", "Pauses of table jobs for the CPU budget.", {}, {0.01})};
}

}  // namespace

TableMetrics& table_metrics() {
  static TableMetrics instance = register_metrics();
  return instance;
}

void count_job(const JobRecord& record) {
  if (record.dry_run) return;
  runs(record.job, record.outcome).add();
  observe("firn_table_job_duration_seconds", "Duration of table jobs.", record.job,
          static_cast<double>(record.finished_ms - record.started_ms));
  observe("firn_table_job_cpu_seconds", "CPU time of table jobs, including their worker.", record.job,
          static_cast<double>(record.cpu_ms));
  count_work(record.job, record.counts);
  Counter& skipped =
      metrics().counter("firn_table_files_skipped_total", "Files that a table job left alone, counted in each run.",
                        labels_of(record.job));
  for (const auto& [reason, files] : record.skipped) skipped.add(files);
}

void count_work(JobId job, const Counts& counts) {
  for (const auto& [name, count] : counts) {
    MetricLabels labels = labels_of(job);
    labels.emplace_back("count", name);
    metrics().counter("firn_table_job_work_total", "The sum of the counts that table jobs report.", labels).add(count);
  }
}

}  // namespace firn::iceberg
