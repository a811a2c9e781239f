#include "table_run.h"

#include <fmt/format.h>

#include <exception>
#include <utility>

#include "advice.h"
#include "backlog.h"
#include "due_times.h"
#include "firn/base/log.h"
#include "firn/base/retry.h"
#include "firn/base/trace.h"
#include "firn/iceberg/cleanup.h"
#include "firn/iceberg/future_times.h"
#include "firn/metadata/table_queue.h"
#include "share_run.h"
#include "space.h"
#include "table_metrics.h"

namespace firn::iceberg {
namespace {

/// A job that crashes its node must not go on to crash all others, again and again.
constexpr std::uint32_t kTakeoversMax = 5;
/// With these, a table's history fits into one entry.
constexpr std::size_t kReasonBytesMax = 1000, kCountsMax = 20;
constexpr int kReleaseAttemptsMax = 5;
constexpr Backoff kReleaseBackoff{std::chrono::milliseconds(1'000), std::chrono::milliseconds(1'000)};
/// A proxy can return 404 for a while, and a forgotten policy may have protected history. With the default back-off
/// these checks take about a day.
constexpr std::uint32_t kMissingChecksMax = 13;
/// The health list shows a history above both this multiple of the table's size and this size.
constexpr std::uint64_t kHistoryFactor = 3, kHistoryBytesMin = std::uint64_t{1} << 30;
/// A request does not wait for the measurement of a table with more versions than this.
constexpr std::uint64_t kMeasuredAfterCleanupMax = 50'000;

/// Cuts between UTF-8 characters.
std::string shortened(std::string text, std::size_t bytes_max) {
  if (text.size() <= bytes_max) return text;
  while (bytes_max > 0 && (static_cast<unsigned char>(text[bytes_max]) & 0xC0) == 0x80) --bytes_max;
  text.resize(bytes_max);
  return text + "...";
}

Counts bounded(const std::map<std::string, std::uint64_t>& counts) {
  Counts kept;
  for (const auto& [name, count] : counts) {
    if (kept.size() < kCountsMax) kept.emplace_back(shortened(name, kReasonBytesMax), count);
  }
  return kept;
}

void fill(JobRecord& record, const Result<JobReport>& report) {
  record.reason = shortened(report ? report->reason : reason_of(report.error()), kReasonBytesMax);
  record.outcome = JobOutcome::failed;
  if (!report) return;
  record.outcome = report->changed ? JobOutcome::changed : JobOutcome::unchanged;
  record.counts = bounded(report->counts);
  record.skipped = bounded(report->skipped);
}

void log_record(const std::string& table, const JobRecord& record) {
  auto level = record.outcome == JobOutcome::failed ? log::Level::warn : log::Level::info;
  if (record.dry_run || record.outcome == JobOutcome::unchanged) level = log::Level::debug;
  log::at(level, "table {}: {} {}: {}", table, kind_of(record.job).name, to_string(record.outcome), record.reason);
}

/// Whether the job has moved files into the trash or out of it.
bool has_moved_space(const JobRecord& record) {
  const bool is_cleanup =
      kind_of(record.job).fills_trash || record.job == JobId::empty_trash || record.job == JobId::restore_trash;
  return is_cleanup && record.outcome == JobOutcome::changed && !record.dry_run;
}

/// A commit of other files ends the wait, unless the held ones are a backlog.
void note_held(const JobReport& report, const Policy& policy, UnixMs now, HeldState& held) {
  constexpr std::uint64_t kHeldBacklogFactor = 100;
  const bool is_backlog = report.held_files >= kHeldBacklogFactor * policy.min_input_files.value();
  const bool continues = held.since_ms != 0 && (is_backlog || !report.changed);
  held = {continues ? std::min(held.since_ms, now) : now, report.held_files, report.hold, is_backlog};
  if (report.hold.empty()) held = {};
}

}  // namespace

TableRun::TableRun(SchedulerContext& context, CpuBudget& budget, JobSlots& slots, Assignment assignment,
                   std::function<bool()> others_wait)
    : context_(context),
      assignment_(std::move(assignment)),
      others_wait_(std::move(others_wait)),
      control_(context, &budget, &slots) {}

Task<> TableRun::execute() {
  if (const auto shared = table_of_share(assignment_.table)) {
    co_return co_await run_share(context_, control_, assignment_, *shared);
  }
  const BucketId scope = assignment_.fence.scope;
  CO_TRY_LET(const auto stored, co_await read_entry(context_.metadata, scope, TableSchedule::kKind, assignment_.table));
  if (stored) {
    CO_TRY_LET(schedule_, metadata::decode_value<TableSchedule>(stored->value));
    if (is_misdated(context_, schedule_, stored->modified_ms)) reset_times(context_, schedule_);
  }
  old_timer_ms_ = schedule_.timer_ms;
  schedule_.obstacle.clear();
  schedule_.latest_time_ms = 0;

  const Result<> ran = co_await run_jobs();
  const bool interrupted = !ran && (control_.interrupted() || ran.code() == Errc::stale_attempt);
  if (interrupted) table_metrics().interruptions.add();
  if (ran.code() == Errc::stale_attempt) co_return ran;
  if (ran) schedule_.failures = 0;
  const auto key = TableKey::parse(assignment_.table);
  if (!ran && !interrupted) {
    std::string name;
    if (key) name = (co_await name_of_table(context_, *key)).value_or("");
    note_obstacle(name.empty() ? assignment_.table : name, ran.error());
  }
  schedule_.timer_ms = interrupted ? std::optional(context_.now()) : next_timer_without_paused_jobs();

  const bool missing = ran.code() == Errc::no_such_table;
  schedule_.missing = missing ? schedule_.missing + 1 : 0;
  const bool gone = missing && (!key || !key->is_remote() || schedule_.missing >= kMissingChecksMax);
  Changes changes;
  if (!is_dry_run() && gone) {
    CO_TRY_LET(changes, co_await forget_table(context_.metadata, scope, assignment_.table));
  } else if (!is_dry_run()) {
    CO_TRY_LET(changes, co_await table_changes());
  }
  // An interrupted request stays, so that the next free node runs it.
  if (assignment_.request && !records_.empty()) {
    changes.push_back(remove_entry(JobRequest::kKind, assignment_.claim.request));
    changes.push_back(put_record(assignment_.claim.request, RequestResult{assignment_.request->name, records_.back()}));
  }
  co_return co_await release(std::move(changes));
}

Task<> TableRun::run_jobs() {
  const std::optional<JobRequest>& request = assignment_.request;
  const auto key = TableKey::parse(assignment_.table);
  if (!key) co_return Errc::no_such_table;
  if (assignment_.taken_over) {
    note_unfinished(context_, schedule_);
    note_lost_tiering(context_, schedule_);
  }
  if (assignment_.claim.takeovers >= kTakeoversMax) {
    co_return client_error(Errc::internal, fmt::format("The job lost its node {} times in a row.", kTakeoversMax));
  }
  if (!key->is_remote()) CO_TRY(co_await read_duties(key->bucket, false));
  if (!key->is_remote() && !is_dry_run() && context_.has_level_4()) {
    // An earlier attempt may have left shares and files.
    CO_TRY(co_await offers_.emplace(context_, control_, *key, assignment_.fence).finish(std::nullopt));
  }
  CO_TRY_LET(const OpenTable table, co_await open_table(context_, *key, assignment_.fence));
  if (key->is_remote()) CO_TRY(co_await read_duties(table.bucket.id, true));
  if (schedule_.uuid != table.version.metadata->uuid()) CO_TRY(co_await begin_schedule(table));
  if (table.row) schedule_.latest_time_ms = latest_time(*table.version.metadata);
  const bool needs_pins = request && kind_of(request->job).needs_pins;
  CO_TRY_LET(const std::string obstacle, co_await find_obstacle(context_, table, needs_pins));
  if (!obstacle.empty()) co_return client_error(Errc::unprocessable, obstacle);

  CO_TRY_LET(const PolicyLevels levels,
             co_await read_policies(context_, *key, table.row, table.version.metadata.get()));
  CO_TRY_LET(const Policy policy, co_await review_table(*key, table.version, levels));
  const bool is_pinned = !table.row || table.row->fully_pinned;
  BucketTiering tiering;
  if (table.row) {
    CO_TRY_LET(tiering, co_await read_bucket_tiering(context_.metadata, table.bucket.id));
  }
  const bool has_commits = schedule_.metadata_location != table.version.metadata_location;
  plan_orphan_wait(context_, schedule_, policy, table.version.metadata->location());
  plan_jobs(context_, schedule_, policy, table.version.metadata_location, tiering);
  // A hold may have been released, which is no commit.
  JobSchedule& compaction = schedule_.of(JobId::compact);
  if (schedule_.held.since_ms != 0 && compaction.failures == 0) compaction.due_ms = context_.now();
  const JobSettings settings = job_settings(policy, levels);
  for (const JobKind& kind : job_kinds()) {
    duties_.braked |= context_.is_braked(request.has_value());
    const std::optional<UnixMs> due = schedule_.of(kind.id).due_ms;
    const bool is_due =
        due && *due <= context_.now() && duties_.pause_reason(kind).empty() && (is_pinned || !kind.needs_pins);
    const bool selected = request ? request->job == kind.id : is_due;
    if (selected) CO_TRY(co_await run_job(kind, table, settings));
  }
  plan_jobs(context_, schedule_, policy, table.version.metadata_location, tiering);
  if (!is_pinned && !request) co_return client_error(Errc::unprocessable, std::string(kUnpinnedObstacle));
  co_return co_await update_space(table, settings, has_commits);
}

/// A measurement that fails leaves the last one, until the table changes again.
Task<> TableRun::update_space(const OpenTable& table, const JobSettings& settings, bool has_commits) {
  SpaceState& state = schedule_.space;
  const bool has_worked = std::ranges::count(records_, JobOutcome::changed, &JobRecord::outcome) != 0;
  if (has_commits || has_worked || state.measured_ms == 0) plan_measurement(context_, state);
  // A stream's table is cleaned up too often to be measured each time.
  const bool is_outdated = std::ranges::any_of(records_, has_moved_space) && (assignment_.request || !has_commits) &&
                           (context_.options.automatic || state.measured_ms != 0);
  const bool is_small = state.space.versions <= kMeasuredAfterCleanupMax;
  if (is_outdated && assignment_.request) state.due_ms = context_.now();
  const bool is_due = !assignment_.request && state.due_ms && *state.due_ms <= context_.now();
  if (!is_due && !(is_outdated && is_small)) co_return Unit{};
  CO_TRY(co_await control_.reclaim_slot());
  const TableJob job = reading_job(context_, table, control_);
  const auto files = co_await describe_table_files(job, settings);
  Result<TableSpace> space = Errc::unprocessable;
  if (files && files->contains("partitions")) schedule_.partitions = files->at("partitions").to_number<std::uint64_t>();
  if (files) space = co_await measure_table(job, *files);
  if (control_.interrupted()) co_return Errc::cancelled;
  state = {table.bucket.name, space.value_or(state.space), context_.now(), std::nullopt};
  co_return Unit{};
}

/// Updates the schedule's findings on the table, and returns its policy with the columns that Firn has chosen.
Task<Policy> TableRun::review_table(const TableKey& key, const TableVersion& version, const PolicyLevels& levels) {
  const TableMetadata& table = *version.metadata;
  Policy policy = levels.effective();
  const std::function<Result<GrowthReview>()> review = [&] {
    return review_growth(version, levels, schedule_.growth, context_.now());
  };
  CO_TRY_LET(const GrowthReview growth, co_await run_blocking(context_.runtime, review));
  plan_growth(context_, schedule_, growth);
  schedule_.excess_history_bytes = 0;
  if (!is_on(policy.expire) && !levels.table.expire && !levels.above().expire) {
    const std::function<Result<HistoryBytes>()> count = [&] { return count_history(table); };
    CO_TRY_LET(const HistoryBytes bytes, co_await run_blocking(context_.runtime, count));
    const bool is_excessive = bytes.replaced > std::max(kHistoryFactor * bytes.live, kHistoryBytesMin);
    if (is_excessive) schedule_.excess_history_bytes = bytes.replaced;
  }
  schedule_.follows_advice = policy.cluster_by == kAdvisedColumns && !has_sort_order(table);
  if (schedule_.follows_advice && !is_dry_run())
    CO_TRY(co_await follow_advice(context_, key, table, policy, schedule_));
  if (!schedule_.follows_advice) schedule_.check = {};
  if (!is_on(policy.compaction)) schedule_.held = {};
  const auto tell_catalog = [&policy](HoldRecord& record) {
    record.writer_pause_ms = 1000 * static_cast<UnixMs>(policy.writer_pause.value());
    record.quiet_period_ms = 1000 * static_cast<UnixMs>(policy.quiet_period.value());
    return Result<>();
  };
  if (!key.is_remote()) CO_TRY(co_await edit_hold_record(context_.metadata, key.scope(), key.text(), tell_catalog));
  apply_chosen_columns(policy, schedule_, table);
  co_return policy;
}

Task<> TableRun::read_duties(BucketId bucket, bool is_remote) {
  const auto duties = co_await metadata::read_duties(context_.metadata, bucket);
  if (duties.code() == Errc::no_such_bucket) co_return Unit{};  // Opening the table reports it.
  if (!duties) co_return duties.error();
  duties_ = {bucket, *duties, is_remote, duties_.braked};
  if (!duties->writes) co_return client_error(Errc::unprocessable, std::string(kReplicaObstacle));
  co_return Unit{};
}

/// Paused jobs stay due, and run when the table is queued again.
std::optional<UnixMs> TableRun::next_timer_without_paused_jobs() const {
  TableSchedule runnable = schedule_;
  for (const JobKind& kind : job_kinds()) {
    if (!duties_.pause_reason(kind).empty()) runnable.of(kind.id).due_ms.reset();
  }
  return next_timer(context_, runnable);
}

JobSettings TableRun::job_settings(const Policy& policy, const PolicyLevels& levels) {
  const SchedulerOptions& options = context_.options;
  JobSettings settings{.policy = policy,
                       .worker = options.worker,
                       .tiering = {.mover = options.mover, .day = options.lifecycle_day},
                       .tiering_state = &schedule_.tiering,
                       .automatic = options.automatic,
                       .uncounted_age = levels.uncounted_age()};
  settings.read_holds = [this] {
    return read_hold_record(context_.metadata, assignment_.fence.scope, assignment_.table);
  };
  settings.is_compaction_on = [this] { return is_compaction_on(); };
  settings.retention = {row_retention(policy), [this] { return may_remove_rows(); }, context_.slow_period() / 12};
  settings.first_seen = {schedule_.orphans.location, schedule_.orphans.seen_ms};
  settings.orphan_wait_end = orphan_wait_end(schedule_);
  const bool has_other_slots = options.node != NodeId{} || (options.automatic && options.jobs_max > 1);
  if (offers_ && has_other_slots) settings.board = &*offers_;
  if (context_.has_level_4()) track_backlog(settings);
  settings.space_claims = context_.space_claims;
  settings.tiering.stopping = [this] { return control_.interrupted(); };
  if (const std::optional<JobRequest>& request = assignment_.request) {
    if (!is_on(policy.expire)) settings.policy.expire_max_snapshots = 0;
    const Policy& stated = request->options;
    settings.policy = overlay(stated, settings.policy);
    if (stated.expire_max_snapshots) settings.uncounted_age.reset();
    settings.has_requested_limit = !request->is_at_limit && (stated.expire_older_than || stated.expire_retain_last ||
                                                             is_on(stated.expire_max_snapshots));
    if (request->rewrite) settings.method = CompactionMethod::rewrite;
    if (request->only_deletes) settings.method = CompactionMethod::deletes;
    settings.is_at_limit = request->is_at_limit;
    settings.undo_seconds = request->undo_seconds;
  } else {
    const auto slice_end = context_.clock.steady_now() + context_.period_min() / 2;
    settings.should_yield = [this, slice_end] { return context_.clock.steady_now() >= slice_end && others_wait_(); };
  }
  return settings;
}

void TableRun::track_backlog(JobSettings& settings) {
  settings.note_backlog = [this](Backlog backlog) {
    return edit_backlog(context_.metadata, assignment_.fence, [this, backlog](BacklogRecord& record) {
      note_backlog(record, backlog, context_.now(), 24 * context_.slow_period());
    });
  };
  settings.note_batch = [this](Backlog done, std::chrono::milliseconds duration) {
    return edit_backlog(context_.metadata, assignment_.fence,
                        [done, duration](BacklogRecord& record) { note_batch(record, done, duration); });
  };
}

Task<Policy> TableRun::read_current_policy() {
  const TableKey key = TableKey::parse(assignment_.table).value();
  CO_TRY_LET(const OpenTable table, co_await open_table(context_, key, assignment_.fence));
  CO_TRY_LET(const PolicyLevels levels, co_await read_policies(context_, key, table.row, table.version.metadata.get()));
  co_return levels.effective();
}

Task<bool> TableRun::is_compaction_on() {
  CO_TRY_LET(const Policy policy, co_await read_current_policy());
  co_return is_on(policy.compaction);
}

/// The clock decides which rows go, so a request needs a trusted one too.
Task<bool> TableRun::may_remove_rows() {
  CO_TRY_LET(const Policy policy, co_await read_current_policy());
  CO_TRY(co_await read_duties(duties_.bucket, false));
  duties_.braked |= context_.is_braked(false);
  const bool is_paused = !duties_.pause_reason(kind_of(JobId::retain)).empty();
  co_return !is_paused && row_retention(policy) == row_retention(schedule_.policy);
}

/// The table is new, or the name of a remote table now belongs to another one. It may have a trash from the time when
/// it had another name or registration.
Task<> TableRun::begin_schedule(const OpenTable& table) {
  const std::string uuid(table.version.metadata->uuid());
  CO_TRY_LET(const bool trashed, co_await has_trash(context_.metadata, table.bucket.id, uuid));
  schedule_ = {.uuid = uuid};
  if (trashed) note_unfinished(context_, schedule_);
  co_return Unit{};
}

/// Fails only if the job was interrupted. A failure of the job is recorded.
Task<> TableRun::run_job(const JobKind& kind, const OpenTable& table, const JobSettings& settings) {
  JobRecord record = new_record(kind.id);
  control_.begin(kind.id);
  trace::Span span = trace::Span::root(fmt::format("table {}", kind.name), trace::Kind::internal);
  span.set("firn.table", table.access->name());
  const Result<JobReport> report = co_await trace::within(span, call_job(kind, table, settings));
  span.note(report);
  if (report && !report->changed && !assignment_.request) span.discard();
  span.end();
  if (kind.fills_trash && !report) note_unfinished(context_, schedule_);
  if (kind.fills_trash && report && report->changed) note_trash(context_, schedule_);
  if (report.code() == Errc::stale_attempt) {
    log::info("table {}: {} stopped, because another attempt has started", table.access->name(), kind.name);
    co_return report.error();
  }
  if (!report && control_.interrupted()) co_return Errc::cancelled;
  // The writer changed during the job.
  if (report.code() == Errc::read_only_replica) CO_TRY(co_await read_duties(table.bucket.id, duties_.is_remote));
  if (kind.id == JobId::compact && report && !record.manual)
    note_held(*report, settings.policy, context_.now(), schedule_.held);
  fill(record, report);
  record.finished_ms = context_.now();
  record.cpu_ms = static_cast<std::uint64_t>(control_.cpu() / std::chrono::milliseconds(1));
  note_run(context_, schedule_, record, report ? report->due_again : std::nullopt);
  log_record(table.access->name(), record);
  count_job(record);
  records_.push_back(std::move(record));
  co_return Unit{};
}

Task<JobReport> TableRun::call_job(const JobKind& kind, const OpenTable& table, const JobSettings& settings) {
  const std::string_view pause = duties_.pause_reason(kind);
  if (!pause.empty() && !is_dry_run()) co_return JobReport{.reason = std::string(pause)};
  TableJob job{{context_.runtime, context_.store, control_, table.bucket}, context_.clock, *table.access};
  job.dry_run = is_dry_run();
  job.manual = assignment_.request.has_value();
  job.extra_location = settings.policy.extra_location;
  if (table.row) job.fence = assignment_.fence;
  CO_TRY(co_await control_.reclaim_slot());
  CO_TRY(co_await control_.checkpoint());
  if (kind.fills_trash && !job.dry_run) CO_TRY(co_await mark_trash_bucket(context_.metadata, table.bucket.name));
  try {
    co_return co_await kind.run(job, settings);
  } catch (const std::exception& thrown) {
    co_return error(Errc::internal, thrown.what());
  }
}

JobRecord TableRun::new_record(JobId job) const {
  return {.job = job,
          .manual = assignment_.request.has_value(),
          .dry_run = is_dry_run(),
          .node = context_.options.node,
          .started_ms = context_.now(),
          .finished_ms = context_.now()};
}

void TableRun::note_obstacle(const std::string& table, const Error& failure) {
  // A table that must not be maintained is skipped. That is no failure, and waiting would not change it.
  const bool skipped = failure.code == Errc::unprocessable;
  schedule_.obstacle = shortened(reason_of(failure), kReasonBytesMax);
  schedule_.failures = skipped ? 0 : schedule_.failures + 1;
  if (assignment_.request) {
    JobRecord& record = records_.emplace_back(new_record(assignment_.request->job));
    record.outcome = skipped ? JobOutcome::unchanged : JobOutcome::failed;
    record.reason = schedule_.obstacle;
    count_job(record);
  } else if (!skipped && failure.code != Errc::no_such_table) {
    table_metrics().load_failures.add();
    log::warn("cannot check table {} for maintenance: {}", table, schedule_.obstacle);
  }
}

Task<Changes> TableRun::table_changes() {
  const std::string& table = assignment_.table;
  Changes changes;
  changes.push_back(put_record(table, schedule_));
  await_duties(duties_, table, changes);
  if (old_timer_ms_ && old_timer_ms_ != schedule_.timer_ms) {
    changes.push_back(remove_entry(kTimerKind, metadata::timed_key(*old_timer_ms_, table)));
  }
  if (schedule_.timer_ms) changes.push_back(put_entry(kTimerKind, metadata::timed_key(*schedule_.timer_ms, table)));

  // An automatic run that found nothing to do appears only as the job's last run.
  const auto notable = [](const JobRecord& record) { return record.manual || record.outcome != JobOutcome::unchanged; };
  if (std::ranges::none_of(records_, notable)) co_return changes;
  CO_TRY_LET(auto stored, co_await read_record<TableHistory>(context_.metadata, assignment_.fence.scope, table));
  TableHistory history = std::move(stored).value_or(TableHistory());
  for (const JobRecord& record : records_) {
    if (notable(record)) history.add(record);
  }
  changes.push_back(put_record(table, history));
  co_return changes;
}

Task<> TableRun::release(Changes changes) {
  const metadata::EntryFence& fence = assignment_.fence;
  changes.push_back(remove_entry(Claim::kKind, fence.key));
  changes.push_back(remove_entry(Heartbeat::kKind, assignment_.claim.slot));
  // The command removes its own fence, so a repeat cannot be applied twice.
  const metadata::ChangeEntries command{.scope = fence.scope, .changes = std::move(changes), .fence = fence};
  for (Retry retry(kReleaseAttemptsMax, kReleaseBackoff);;) {
    const auto released = co_await context_.metadata.execute(command);
    if (released || released.code() == Errc::stale_attempt) co_return Unit{};
    if (context_.stopping || !retry.again()) co_return released.error();
    CO_TRY(co_await retry.pause());
  }
}

}  // namespace firn::iceberg
