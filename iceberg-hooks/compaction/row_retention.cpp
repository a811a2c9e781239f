#include "firn/iceberg/row_retention.h"

#include <fmt/format.h>

#include <algorithm>
#include <ranges>
#include <utility>

#include "activity.h"
#include "branches.h"
#include "commit_timing.h"
#include "committer.h"
#include "expired_files.h"
#include "firn/base/time_formats.h"
#include "firn/base/try.h"
#include "firn/iceberg/charged.h"
#include "firn/iceberg/json_shape.h"
#include "firn/iceberg/wording.h"
#include "hold_reader.h"

namespace firn::iceberg {
namespace compaction {
namespace {

/// A pass is repeated if writers have changed some of its files.
constexpr int kRetentionPassesMax = 5;
constexpr std::size_t kPreviewPeriodsMax = 10;
constexpr std::string_view kRetentionNotes = "retain";

/// Rows are counted as their files have them, so also those that a delete file hides.
struct Removal {
  std::uint64_t partitions = 0, files = 0, rows = 0, bytes = 0;

  void add(const Files& partition) {
    ++partitions;
    files += partition.size();
    rows += static_cast<std::uint64_t>(sum_of(partition, &LiveFile::records));
    bytes += static_cast<std::uint64_t>(sum_of(partition, &LiveFile::size_bytes));
  }

  static Removal of(const ExpiredFiles& expired) {
    Removal removal;
    for (const auto& [id, partition] : expired.by_partition) removal.add(partition);
    return removal;
  }

  std::string describe(std::string_view verb, const ExpiredFiles& expired) const {
    const std::string cutoff = readable_utc(expired.cutoff_ms);
    if (files == 0) return fmt::format("No partition by {} ended before {}.", expired.column, cutoff);
    return fmt::format("{} {} in {} of {}, all with {} before {}.", verb, counted(rows, "row"), counted(files, "file"),
                       counted(partitions, "partition"), expired.column, cutoff);
  }
};

/// Further sentences for a report: the files that stay whatever their age, and the branches that lose rows too.
std::string describe_exceptions(const ExpiredFiles& expired, const std::vector<std::string>& branches) {
  std::string text;
  std::uint64_t kept = 0;
  for (const auto& [reason, count] : expired.skipped) kept += count;
  if (kept > 0) text += fmt::format(" Skips {}.", counted(kept, "file"));
  if (expired.by_partition.empty()) return text;
  for (const std::string& name : branches) text += fmt::format(" The staging branch {} moves with main.", name);
  return text;
}

class RetentionRun {
 public:
  RetentionRun(const TableJob& job, const RetentionOptions& options, CompactionOptions commits)
      : job_(job), options_(options), commits_(std::move(commits)) {
    commits_.is_still_wanted = [this] { return may_commit(); };
  }

  Task<JobReport> run() {
    const Result<> done = co_await run_passes();
    (void)co_await timing_.release();
    if (!job_.manual) notes_.save(job_, kRetentionNotes);
    CO_TRY(done);
    report_.changed = removed_.files > 0;
    report_.reason = removed_.describe(job_.dry_run ? "Would remove" : "Removed", expired_);
    report_.reason += exceptions_;
    if (!delay_.empty()) report_.reason = report_.changed ? report_.reason + " " + delay_ : delay_;
    if (!context_.warning.empty()) report_.reason += " " + context_.warning;
    report_.skipped = expired_.skipped;
    report_.counts = {{"rows_removed", removed_.rows},
                      {"files_removed", removed_.files},
                      {"bytes_removed", removed_.bytes},
                      {"partitions_removed", removed_.partitions}};
    for (const char* name : {"delete_files_removed", "commits"}) report_.counts[name] = commit_report_.counts[name];
    const std::chrono::milliseconds period = std::chrono::hours(expired_.has_short_periods ? 1 : 24);
    wake_at(chosen_at_ + period.count());
    co_return std::move(report_);
  }

 private:
  Task<> run_passes() {
    for (int pass = 0; pass < kRetentionPassesMax; ++pass) {
      CO_TRY(co_await job_.control.reclaim_slot());
      CO_TRY_LET(view_, co_await inventory_.refresh());
      chosen_at_ = job_.clock.now_unix_ms();
      CO_TRY_LET(expired_, co_await find_expired_files(inventory_, *view_, options_.rule.value(), chosen_at_));
      exceptions_ = describe_exceptions(expired_, staging_branches(view_->table()));
      if (job_.dry_run) {
        removed_ = Removal::of(expired_);
        if (removed_.files > 0) context_.warning = fast_forward_warning(view_->table(), true);
        co_return Unit{};
      }
      CO_TRY_LET(const bool is_finished, co_await remove_expired());
      if (is_finished) co_return Unit{};
    }
    retry_soon("Writers changed the files before they could be removed.");
    co_return Unit{};
  }

  /// False if writers have changed some of the files, so that they must be chosen again.
  Task<bool> remove_expired() {
    Holds holds;
    if (!expired_.by_partition.empty()) {
      CO_TRY_LET(holds, co_await read_holds(job_, commits_, view_->table(), *view_));
    }
    Plan plan;
    Batch batch{.start = view_, .kind = ChangeKind::retention};
    const std::function<Result<>()> fill = [&] { return fill_batch(holds, plan, batch), Unit{}; };
    CO_TRY(co_await run_charged(job_, fill));
    const std::size_t planned = batch.outputs.size();
    if (planned == 0) co_return true;

    timing_.begin(plan, batch);
    Committer committer(context_, batch, timing_);
    const Result<> committed = co_await committer.commit();
    const Result<> cleaned = co_await committer.clean_up();
    CO_TRY(committed);
    CO_TRY(cleaned);
    for (const Output& output : batch.outputs) removed_.add(output.inputs);
    if (context_.cancelled) {
      retry_soon("Stopped, because deletion is paused, or the policy or the clock has changed.");
    } else if (context_.held_batches > 0) {
      retry_soon(fmt::format("Waiting for {}.", plan.hold ? plan.hold->describe() : "the end of a hold"));
    }
    co_return context_.held_batches > 0 || batch.outputs.size() == planned;
  }

  /// Adds the partitions that no hold postpones. A partition goes whole, so any hold on one of its files keeps it.
  void fill_batch(const Holds& holds, Plan& plan, Batch& batch) {
    const HoldRules rules(view_->table(), commits_, notes_, chosen_at_, Gain::small);
    const Activity activity(*view_);
    const UnixMs quiet_ms = job_.manual ? 0 : commits_.quiet_period.count();
    delay_.clear();
    for (const auto& [id, files] : expired_.by_partition) {
      const std::int64_t oldest = std::ranges::min(files, {}, &LiveFile::file_sequence_number)->file_sequence_number;
      bool is_held = false;
      for (const Hold& hold : holds) is_held |= oldest <= hold.sequence_number && postpones(hold, rules, plan);
      const std::optional<UnixMs> contested = activity.last_contested(view_->partition(id));
      if (quiet_ms > 0 && contested && *contested + quiet_ms > chosen_at_) {
        plan.quiet_periods.push_back(
            {.cause = Hold::Cause::quiet_period, .until = *contested + quiet_ms, .partition = id});
        is_held |= postpones(plan.quiet_periods.back(), rules, plan);
      }
      if (!is_held) batch.outputs.push_back({.inputs = files});
    }
    if (batch.outputs.size() < expired_.by_partition.size())
      delay_ = fmt::format("Waiting for {}.", plan.hold->describe());
    notes_.held_since = plan.held_since;
    notes_.planned_at = chosen_at_;
  }

  /// False also if the writer's commit that ends the hold is expected now. The committer then waits for it.
  bool postpones(const Hold& hold, const HoldRules& rules, Plan& plan) {
    plan.held_since[hold.key()] = rules.held_since(hold);
    if (!rules.binds(hold)) return false;
    if (!plan.hold || hold.rank() < plan.hold->rank()) plan.hold = hold;
    const HoldRules::Period opening = rules.expected(hold);
    if (!job_.manual && opening.contains(chosen_at_)) return false;
    if (opening.from > chosen_at_) wake_at(opening.from);
    wake_at(std::min(rules.end_of(hold), chosen_at_ + options_.hold_poll.count()));
    return true;
  }

  /// A clock that has gone back since the choice may have been ahead.
  Task<bool> may_commit() {
    CO_TRY_LET(const bool allowed, co_await options_.may_commit());
    co_return job_.clock.now_unix_ms() >= chosen_at_&& allowed;
  }

  void retry_soon(std::string reason) {
    delay_ = std::move(reason);
    wake_at(job_.clock.now_unix_ms());
  }

  void wake_at(UnixMs time) {
    if (!job_.manual) report_.due_again = std::min(report_.due_again.value_or(time), time);
  }

  const TableJob& job_;
  const RetentionOptions& options_;
  CompactionOptions commits_;
  Worker worker_{job_, commits_.worker, nullptr};
  Inventory inventory_{job_, commits_, &worker_};
  TableNotes notes_ = TableNotes::load(job_, kRetentionNotes);
  JobReport report_, commit_report_;
  Context context_{job_, worker_, inventory_, notes_, commit_report_, commits_};
  CommitTiming timing_{context_};
  std::shared_ptr<const View> view_;
  UnixMs chosen_at_ = 0;
  ExpiredFiles expired_;  // Of `view_`.
  Removal removed_;
  std::string exceptions_;
  std::string delay_;  // Why some expired files stay for now.
};

/// Newest first. The last row sums up all earlier periods.
json::array describe_periods(const ExpiredFiles& expired) {
  std::vector<std::pair<UnixMs, Removal>> periods;
  for (const auto& [end, files] : std::views::reverse(expired.by_end)) {
    if (periods.size() < kPreviewPeriodsMax) periods.emplace_back(end, Removal());
    periods.back().second.add(files);
  }
  json::array rows;
  for (const auto& [end, sum] : periods) {
    rows.push_back(json::object{
        {"end_unix_ms", end}, {"includes_earlier", sum.partitions > 1}, {"files", sum.files}, {"rows", sum.rows}});
  }
  return rows;
}

}  // namespace
}  // namespace compaction

Task<JobReport> retain_rows(const TableJob& job, const RetentionOptions& options, const CompactionOptions& commits) {
  if (!options.rule) {
    co_return JobReport{
        .reason =
            fmt::format("Row retention is off. Set it with: firn table policy {} --retain-rows AGE", job.table.name())};
  }
  compaction::RetentionRun run(job, options, commits);
  co_return co_await run.run();
}

Task<json::object> preview_row_retention(const TableJob& job, const RowRetention& rule) {
  const CompactionOptions options;
  compaction::Inventory inventory(job, options, nullptr);
  CO_TRY_LET(const auto view, co_await inventory.refresh());
  CO_TRY_LET(const auto expired, co_await find_expired_files(inventory, *view, rule, job.clock.now_unix_ms()));
  const auto removal = compaction::Removal::of(expired);
  const std::string exceptions = compaction::describe_exceptions(expired, compaction::staging_branches(view->table()));
  json::object preview{{"reason", removal.describe("The first run removes", expired) + exceptions},
                       {"column", expired.column},
                       {"cutoff_unix_ms", expired.cutoff_ms},
                       {"partitions", removal.partitions},
                       {"files", removal.files},
                       {"rows", removal.rows},
                       {"bytes", removal.bytes}};
  preview["periods"] = compaction::describe_periods(expired);
  json::object& skipped = preview["skipped"].emplace_object();
  for (const auto& [reason, count] : expired.skipped) skipped[reason] = count;
  co_return preview;
}

}  // namespace firn::iceberg
