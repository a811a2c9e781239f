#pragma once

#include <functional>
#include <optional>
#include <string>
#include <vector>

#include "context.h"
#include "job_kinds.h"
#include "records.h"
#include "run_control.h"
#include "share_offers.h"
#include "site_duties.h"
#include "tables.h"

namespace firn::iceberg {

/// A claim that this node has written.
struct Assignment {
  std::string table;  ///< The key, or that of a share.
  Claim claim;
  metadata::EntryFence fence;
  std::optional<JobRequest> request;  ///< Unset: run the automatic jobs that are due.
  bool taken_over = false;
};

/// Runs the jobs of one claim. Then stores their results and releases the claim in one fenced command.
///
/// Threads: io thread 0.
class TableRun {
 public:
  /// `others_wait` tells whether other tables are waiting for this node.
  TableRun(SchedulerContext& context, CpuBudget& budget, JobSlots& slots, Assignment assignment,
           std::function<bool()> others_wait);

  /// After an error the claim may remain. It is then taken over like that of a lost node.
  Task<> execute();

  const Assignment& assignment() const { return assignment_; }
  RunControl& control() { return control_; }
  bool is_dry_run() const { return assignment_.request && assignment_.request->dry_run; }

 private:
  Task<> run_jobs();
  Task<Policy> review_table(const TableKey& key, const TableVersion& version, const PolicyLevels& levels);
  Task<> update_space(const OpenTable& table, const JobSettings& settings, bool has_commits);
  /// Errc::unprocessable at a replica.
  Task<> read_duties(BucketId bucket, bool is_remote);
  std::optional<UnixMs> next_timer_without_paused_jobs() const;
  JobSettings job_settings(const Policy& policy, const PolicyLevels& levels);
  void track_backlog(JobSettings& settings);
  Task<Policy> read_current_policy();
  Task<bool> is_compaction_on();
  Task<bool> may_remove_rows();
  Task<> begin_schedule(const OpenTable& table);
  Task<> run_job(const JobKind& kind, const OpenTable& table, const JobSettings& settings);
  Task<JobReport> call_job(const JobKind& kind, const OpenTable& table, const JobSettings& settings);
  JobRecord new_record(JobId job) const;
  /// Records why no job could run.
  void note_obstacle(const std::string& table, const Error& failure);
  Task<Changes> table_changes();
  Task<> release(Changes changes);

  SchedulerContext& context_;
  const Assignment assignment_;
  const std::function<bool()> others_wait_;
  RunControl control_;
  std::optional<ShareOffers> offers_;
  TableDuties duties_;
  TableSchedule schedule_;
  std::optional<UnixMs> old_timer_ms_;
  std::vector<JobRecord> records_;
};

}  // namespace firn::iceberg
