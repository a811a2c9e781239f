#include "job_kinds.h"

#include <fmt/format.h>

#include <array>
#include <chrono>

#include "firn/config/quantities.h"
#include "firn/iceberg/cleanup.h"
#include "firn/iceberg/compaction.h"
#include "firn/objects/store.h"
#include "kept_versions.h"

namespace firn::iceberg {
namespace {

std::chrono::milliseconds duration_of(const Policy::Value& seconds) {
  return std::chrono::seconds(seconds.value_or(0));
}

/// A restarted Flink job has a new id, and its old position would keep a week of snapshots from expiring by count.
std::size_t position_depth_max(const Policy& policy) {
  // An expiry at the limit of the metadata keeps more than twice as many.
  constexpr std::size_t kDepthWithoutCount = 20'000;
  if (!is_on(policy.expire) || !is_on(policy.expire_max_snapshots)) return kDepthWithoutCount;
  return (*policy.expire_max_snapshots + 1) / 2;
}

CompactionOptions compaction_options(const TableJob& job, const JobSettings& settings) {
  CompactionOptions options;
  options.target_file_bytes = settings.policy.target_file_size;
  options.min_input_files = static_cast<std::uint32_t>(settings.policy.min_input_files.value());
  options.quiet_period = duration_of(settings.policy.quiet_period);
  if (job.table.in_built_in_catalog()) options.writer_pause = duration_of(settings.policy.writer_pause);
  if (const std::uint64_t window = settings.policy.compaction_window.value_or(0); window != 0) {
    options.window = {static_cast<int>(window / kDayMinutes), static_cast<int>(window % kDayMinutes)};
  }
  options.read_record = settings.read_holds;
  options.is_still_wanted = settings.is_compaction_on;
  options.position_depth_max = position_depth_max(settings.policy);
  options.method = settings.method;
  options.cluster_by = cluster_columns(settings.policy);
  options.converts_deletes = is_on(settings.policy.convert_deletes);
  options.worker = settings.worker;
  options.board = settings.board;
  options.note_backlog = settings.note_backlog;
  options.note_batch = settings.note_batch;
  options.should_yield = settings.should_yield;
  return options;
}

Task<JobReport> run_compaction(const TableJob& job, const JobSettings& settings) {
  SpaceClaim space(settings.space_claims, job);
  CompactionOptions options = compaction_options(job, settings);
  options.space = &space;
  co_return co_await compact(job, options);
}

Task<JobReport> run_expiry(const TableJob& job, const JobSettings& settings) {
  const Policy& policy = settings.policy;
  // An earlier expiry may have left files pending. They are moved even if no policy asks for further expiry.
  if (!job.manual && !is_on(policy.expire)) co_return co_await finish_expiry(job);
  ExpiryOptions options = expiry_options(policy, settings.uncounted_age);
  // A request counts the age from a snapshot's creation, as engines do, and spares only the scans under way.
  if (job.manual) options.reader_grace_max = kReaderGracePeriod;
  // Such a request must be able to free the files that compaction has replaced in an idle table.
  options.counts_own_commits = settings.has_requested_limit;
  options.is_urgent = settings.is_at_limit;
  if (job.manual && !settings.is_at_limit) options.removes_metadata_files = true;
  co_return co_await expire_snapshots(job, options);
}

Task<JobReport> run_orphans(const TableJob& job, const JobSettings& settings) {
  OrphanOptions options{.older_than = duration_of(settings.policy.orphans_older_than),
                        .exclusive_location = is_on(settings.policy.exclusive_location),
                        .first_seen = settings.first_seen};
  if (!job.manual && settings.orphan_wait_end > job.clock.now_unix_ms()) options.waits_until = settings.orphan_wait_end;
  co_return co_await remove_orphans(job, options);
}

Task<JobReport> run_emptying(const TableJob& job, const JobSettings& settings) {
  const Policy& policy = settings.policy;
  CO_TRY_LET(JobReport report,
             co_await empty_trash(job, duration_of(policy.trash_retention), is_on(policy.delete_versions)));
  const auto kept = report.counts.find(std::string(kBytesKeptCount));
  if (kept == report.counts.end()) co_return report;
  report.reason +=
      fmt::format(" The bucket is versioned, so {} stay as old versions until a lifecycle rule expires them.",
                  config::format_bytes(kept->second));
  if (policy.delete_versions) co_return report;
  const auto version = co_await job.table.load();
  const std::string prefix = version ? prefix_of_location(job.bucket.name, version->metadata->location()) : "";
  if (!(co_await keeps_old_versions(job.store.metadata(), job.bucket.id, prefix)).value_or(false)) co_return report;
  report.reason +=
      fmt::format(" No rule does. For later files, run `firn table policy {} --delete-versions on`.", job.table.name());
  co_return report;
}

Task<JobReport> run_restore(const TableJob& job, const JobSettings& settings) {
  if (!settings.undo_seconds) co_return co_await restore_trash(job);
  if (is_on(settings.policy.expire) && !job.dry_run) {
    co_return client_error(Errc::unprocessable, fmt::format("The policy would expire these snapshots again. First run: "
                                                            "firn table policy {} --expire off",
                                                            job.table.name()));
  }
  const auto period = is_on(settings.undo_seconds) ? std::optional(duration_of(settings.undo_seconds)) : std::nullopt;
  co_return co_await undo_expiry(job, period);
}

Task<JobReport> run_tiering(const TableJob& job, const JobSettings& settings) {
  const Policy& policy = settings.policy;
  TieringOptions options = settings.tiering;
  options.should_yield = settings.should_yield;
  if (has_cold_tier(policy)) options.cold_partitions = {policy.cold_tier, duration_of(policy.cold_after)};
  if (settings.automatic && is_on(policy.expire)) options.expiry = expiry_options(policy, settings.uncounted_age);
  co_return co_await tier_table(job, options, *settings.tiering_state);
}

Task<JobReport> run_retention(const TableJob& job, const JobSettings& settings) {
  const CompactionOptions commits = compaction_options(job, settings);
  co_return co_await retain_rows(job, settings.retention, commits);
}

constexpr auto kKinds = std::to_array<JobKind>({
    {JobId::compact, "compact", run_compaction, &Policy::compaction},
    {JobId::expire, "expire", run_expiry, &Policy::expire, &Policy::expire_older_than, true, false},
    {JobId::orphans, "orphans", run_orphans, &Policy::orphans, &Policy::orphans_older_than, true},
    {JobId::empty_trash, "empty-trash", run_emptying, nullptr, &Policy::trash_retention},
    // A table that was registered from expired metadata can only be pinned after the restore.
    {.id = JobId::restore_trash, .name = "restore-trash", .run = run_restore, .needs_pins = false},
    {JobId::tier, "tier", run_tiering},
    {JobId::retain, "retain", run_retention, &Policy::retain_rows},
});

boost::json::object counts_json(const Counts& counts) {
  boost::json::object object;
  for (const auto& [name, count] : counts) object[name] = count;
  return object;
}

}  // namespace

ExpiryOptions expiry_options(const Policy& policy, const Policy::Value& uncounted_age) {
  ExpiryOptions options;
  if (policy.expire_older_than) options.older_than = duration_of(policy.expire_older_than);
  if (policy.expire_retain_last) options.retain_last = static_cast<std::uint32_t>(*policy.expire_retain_last);
  if (is_on(policy.expire_max_snapshots)) {
    options.snapshots_max = static_cast<std::uint32_t>(*policy.expire_max_snapshots);
  }
  options.uncounted_age = duration_of(uncounted_age);
  options.keeps_restore_points = is_on(policy.restore_points);
  options.daily_points = static_cast<std::uint32_t>(policy.daily_points.value_or(0));
  options.monthly_points = static_cast<std::uint32_t>(policy.monthly_points.value_or(0));
  options.removes_metadata_files = is_on(policy.expire) && policy.expires_metadata;
  return options;
}

std::span<const JobKind> job_kinds() { return kKinds; }

const JobKind& kind_of(JobId job) { return kKinds.at(static_cast<std::size_t>(job)); }

Task<boost::json::object> describe_table_files(const TableJob& job, const JobSettings& settings) {
  const CompactionOptions options = compaction_options(job, settings);
  co_return co_await describe_files(job, options);
}

std::string_view to_string(JobOutcome outcome) {
  if (outcome == JobOutcome::failed) return "failed";
  return outcome == JobOutcome::changed ? "changed" : "unchanged";
}

boost::json::object to_json(const JobRecord& record) {
  return {{"job", kind_of(record.job).name},
          {"dry_run", record.dry_run},
          {"outcome", to_string(record.outcome)},
          {"reason", record.reason},
          {"counts", counts_json(record.counts)},
          {"skipped", counts_json(record.skipped)},
          {"manual", record.manual},
          {"node", record.node.value},
          {"started_unix_ms", record.started_ms},
          {"finished_unix_ms", record.finished_ms},
          {"cpu_ms", record.cpu_ms}};
}

}  // namespace firn::iceberg
