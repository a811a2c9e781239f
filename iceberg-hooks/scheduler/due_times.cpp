#include "due_times.h"

#include <algorithm>
#include <chrono>
#include <utility>

namespace firn::iceberg {
namespace {

using Duration = SchedulerContext::Duration;

void due_by(JobSchedule& job, UnixMs time) {
  // A commit does not end a back-off.
  if (job.failures == 0 || !job.due_ms) job.due_ms = std::min(job.due_ms.value_or(time), time);
}

/// `period` after the job's last run, but not before now.
UnixMs after_last(const SchedulerContext& context, const JobSchedule& job, Duration period) {
  const UnixMs now = context.now();
  if (!job.last) return now;
  return std::max(now, std::min(now, job.last->finished_ms) + std::max(period, context.period_min()).count());
}

/// Each expiry is a commit and a walk of the manifests, so a streaming table's snapshots are expired in batches.
Duration expiry_period(const Policy& policy) {
  const Duration hour = std::chrono::hours(1);
  if (!policy.expire_older_than) return hour;
  return std::min(Duration(std::chrono::seconds(*policy.expire_older_than)) / 10, hour);
}

/// Failed writers leave orphans without a commit, so this job is periodic.
Duration orphans_period(const Policy& policy) {
  return std::min<Duration>(std::chrono::seconds(policy.orphans_older_than.value_or(0)), std::chrono::days(7));
}

void cancel(JobSchedule& job) {
  job.due_ms.reset();
  job.failures = 0;
}

}  // namespace

void plan_jobs(const SchedulerContext& context, TableSchedule& schedule, const Policy& policy,
               const std::string& metadata_location, const BucketTiering& bucket) {
  const UnixMs now = context.now();
  const bool committed = std::exchange(schedule.metadata_location, metadata_location) != metadata_location;
  const bool reconfigured = std::exchange(schedule.policy, policy) != policy;
  JobSchedule& compaction = schedule.of(JobId::compact);
  JobSchedule& expiry = schedule.of(JobId::expire);
  JobSchedule& orphans = schedule.of(JobId::orphans);
  JobSchedule& trash = schedule.of(JobId::empty_trash);
  if (reconfigured) {
    compaction.due_ms = orphans.due_ms = now;
    if (is_on(policy.expire)) expiry.due_ms = now;
    if (trash.due_ms) trash.due_ms = now;
  }
  if (committed) due_by(compaction, now);
  if (committed && is_on(policy.expire)) due_by(expiry, after_last(context, expiry, expiry_period(policy)));
  if (!orphans.due_ms) {
    orphans.due_ms = orphan_wait_end(schedule).value_or(after_last(context, orphans, orphans_period(policy)));
  }

  // Expiry stays due without a policy. It then only finishes what earlier expiries left pending.
  if (!is_on(policy.compaction)) cancel(compaction);
  if (!is_on(policy.orphans)) cancel(orphans);

  JobSchedule& retention = schedule.of(JobId::retain);
  if (reconfigured || !retention.due_ms) retention.due_ms = now;
  if (!is_on(policy.retain_rows)) cancel(retention);

  JobSchedule& tiering = schedule.of(JobId::tier);
  const bool rules_changed = std::exchange(schedule.rules_revision, bucket.rules_revision) != bucket.rules_revision;
  if (reconfigured || rules_changed) {
    tiering.due_ms = now;
    schedule.tiering.require_scan();
  }
  if (committed) due_by(tiering, now);
  if (!bucket.is_in_use && !has_cold_tier(policy)) {
    cancel(tiering);
    schedule.tiering = {};
  }
}

void plan_orphan_wait(const SchedulerContext& context, TableSchedule& schedule, const Policy& policy,
                      std::string_view location) {
  OrphanState& state = schedule.orphans;
  // A schedule of release 0.4.0 has no location.
  const bool has_moved = !state.location.empty() && state.location != location;
  if (state.location != location) state = {std::string(location), context.now(), state.waits_since_ms};
  const auto turns_on = [&](auto setting) { return is_on(policy.*setting) && !is_on(schedule.policy.*setting); };
  if (!is_on(policy.orphans)) {
    state.waits_since_ms.reset();
  } else if (has_moved || turns_on(&Policy::orphans) || turns_on(&Policy::exclusive_location)) {
    state.waits_since_ms = schedule.of(JobId::orphans).due_ms = context.now();
  }
}

std::optional<UnixMs> orphan_wait_end(const TableSchedule& schedule) {
  if (!schedule.orphans.waits_since_ms) return std::nullopt;
  const Duration age = std::chrono::seconds(schedule.policy.orphans_older_than.value_or(0));
  return *schedule.orphans.waits_since_ms + age.count();
}

void plan_growth(const SchedulerContext& context, TableSchedule& schedule, const GrowthReview& review) {
  schedule.growth = review.state;
  JobSchedule& expiry = schedule.of(JobId::expire);
  if (review.is_urgent) due_by(expiry, context.now());
  if (review.has_old_files) due_by(expiry, after_last(context, expiry, context.slow_period()));
}

void plan_measurement(const SchedulerContext& context, SpaceState& state) {
  constexpr std::uint64_t kVersionsPerPeriod = 100'000, kPeriodsMax = 24;
  const auto periods = static_cast<UnixMs>(std::min(state.space.versions / kVersionsPerPeriod + 1, kPeriodsMax));
  const UnixMs due = std::min(state.measured_ms, context.now()) + periods * context.slow_period().count();
  state.due_ms = std::min(state.due_ms.value_or(due), due);
}

bool is_misdated(const SchedulerContext& context, const TableSchedule& schedule, UnixMs stored_ms) {
  const auto ran_ahead = [&](const JobSchedule& job) { return job.last && context.is_misdated(job.last->finished_ms); };
  return context.is_misdated(stored_ms) || std::ranges::any_of(schedule.jobs, ran_ahead);
}

void reset_times(const SchedulerContext& context, TableSchedule& schedule) {
  for (JobSchedule& job : schedule.jobs) {
    if (job.due_ms) job.due_ms = std::min(*job.due_ms, context.now());
    if (job.last && context.is_misdated(job.last->finished_ms)) job.last.reset();
  }
  if (schedule.space.due_ms) schedule.space.due_ms = context.now();
  OrphanState& orphans = schedule.orphans;
  orphans.seen_ms = std::min(orphans.seen_ms, context.now());
  if (orphans.waits_since_ms) orphans.waits_since_ms = std::min(*orphans.waits_since_ms, context.now());
  schedule.tiering.require_scan();
}

void note_run(const SchedulerContext& context, TableSchedule& schedule, const JobRecord& record,
              std::optional<UnixMs> due_again) {
  JobSchedule& job = schedule.of(record.job);
  job.last = record;
  if (record.job == JobId::expire && !record.dry_run) {
    schedule.growth.swept_file_number = schedule.growth.file_number;
    if (record.outcome == JobOutcome::changed) schedule.growth.snapshots_at_trigger = 0;
  }
  if (record.outcome == JobOutcome::failed) {
    if (!record.manual) job.due_ms = context.now() + context.backoff(++job.failures).count();
    return;
  }
  job.failures = 0;
  if (record.job == JobId::orphans && !record.manual && record.started_ms >= orphan_wait_end(schedule)) {
    schedule.orphans.waits_since_ms.reset();
  }
  // A manual run had its own options, so it does not replace the automatic one.
  if (!record.manual) job.due_ms.reset();
  if (!due_again || record.job == JobId::restore_trash) return;
  // A job that did nothing and wants to run again at once must not spin.
  const bool worked = record.outcome == JobOutcome::changed;
  UnixMs earliest = context.now() + (worked ? 0 : context.period_min().count());
  if (record.job == JobId::expire) earliest = after_last(context, job, expiry_period(schedule.policy));
  due_by(job, std::max(*due_again, earliest));
}

void note_trash(const SchedulerContext& context, TableSchedule& schedule) {
  JobSchedule& trash = schedule.of(JobId::empty_trash);
  if (!trash.due_ms) trash.due_ms = context.now();
}

void note_unfinished(const SchedulerContext& context, TableSchedule& schedule) {
  note_trash(context, schedule);
  due_by(schedule.of(JobId::expire), context.now() + context.backoff(1).count());
}

void note_lost_tiering(const SchedulerContext& context, TableSchedule& schedule) {
  schedule.tiering.require_scan();
  due_by(schedule.of(JobId::tier), context.now());
}

std::optional<UnixMs> next_timer(const SchedulerContext& context, const TableSchedule& schedule) {
  if (schedule.failures > 0) return context.now() + context.backoff(schedule.failures).count();
  // A commit, a policy change or the end of pinning queues the table again.
  if (!schedule.obstacle.empty()) return std::nullopt;
  std::optional<UnixMs> first = schedule.space.due_ms;
  for (const JobSchedule& job : schedule.jobs) {
    if (job.due_ms) first = std::min(first.value_or(*job.due_ms), *job.due_ms);
  }
  // Nodes read the timers from shortly before the present on.
  return first ? std::optional(std::max(*first, context.now())) : std::nullopt;
}

}  // namespace firn::iceberg
