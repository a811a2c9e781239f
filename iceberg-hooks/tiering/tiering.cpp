#include "firn/iceberg/tiering.h"

#include <fmt/format.h>

#include <algorithm>
#include <span>
#include <utility>

#include "firn/base/gather.h"
#include "firn/base/invariant.h"
#include "firn/base/try.h"
#include "firn/iceberg/pin_owners.h"
#include "firn/iceberg/wording.h"
#include "firn/lifecycle/rules.h"
#include "firn/objects/store.h"
#include "firn/tiers/mover.h"
#include "survey.h"

namespace firn::iceberg {
namespace tiering {
namespace {

/// A table that changes is scanned at most so often.
constexpr int kScansPerDay = 24;
/// The job checks the heads and the rules again after each batch.
constexpr std::uint64_t kBatchBytes = 1 << 30;
constexpr std::size_t kBatchFilesMax = 1000;
constexpr std::size_t kConcurrentRecalls = 4;
/// Then an automatic run makes way for the table's other jobs.
constexpr std::chrono::minutes kRunTimeMax{5};

metadata::Revision revision_of(const std::optional<lifecycle::StoredRules>& rules) {
  return rules ? rules->fence.revision : metadata::kAbsent;
}

/// The first moves that go to one tier.
std::span<const Move> first_batch(std::span<const Move> moves) {
  std::size_t count = 0;
  for (std::uint64_t bytes = 0; count < std::min(moves.size(), kBatchFilesMax) && bytes < kBatchBytes; ++count) {
    if (moves[count].tier != moves.front().tier) break;
    bytes += moves[count].size_bytes;
  }
  return moves.first(count);
}

/// Whether the error concerns more than one file.
bool ends_run(Errc code) {
  return code != Errc::precondition_failed && code != Errc::corrupt && code != Errc::not_found &&
         code != Errc::internal;
}

class Run {
 public:
  Run(const TableJob& job, const TieringOptions& options, TieringState& state,
      const std::optional<lifecycle::StoredRules>& stored)
      : job_(job),
        options_(options),
        state_(state),
        rules_revision_(revision_of(stored)),
        rules_(stored ? stored->rules : lifecycle::Rules(), options.day),
        survey_(job, options, rules_, findings_) {
    report_.counts = {{"files_moved", 0}, {"bytes_moved", 0}, {"files_recalled", 0}, {"bytes_recalled", 0}};
  }

  Task<JobReport> run() {
    // A run that fails leaves a scan due, because it may have moved files that a former head reaches.
    UnixMs scan_due_ms = std::exchange(state_.scan_due_ms, 0);
    if (may_move()) scan_due_ms = std::min(scan_due_ms, state_.scanned_ms + scan_period().count());
    const UnixMs now = job_.clock.now_unix_ms();
    const bool scans = job_.manual || scan_due_ms <= now;
    CO_TRY_LET(const TableVersion version, co_await job_.table.load());
    if (scans) {
      note_heads(*version.metadata, now, scan_period(), state_);
      CO_TRY(co_await survey_.scan(version, state_.departures));
      state_.scanned_ms = now;
      state_.data = findings_.data;
      state_.tiered = findings_.tiered;
    } else {
      CO_TRY(co_await follow(version));
    }
    CO_TRY(co_await move_all());

    if (scans) scan_due_ms = std::max(findings_.next_ms, now + scan_period().count());
    if (failures_ != 0 || findings_.truncated) scan_due_ms = std::min(scan_due_ms, now + scan_period().count());
    if (unfinished_ || (findings_.truncated && report_.changed)) scan_due_ms = now;
    state_.scan_due_ms = scan_due_ms;
    if (scan_due_ms != kNever) report_.due_again = scan_due_ms;
    report_.skipped = std::move(findings_.skipped);
    report_.reason = describe(*version.metadata);
    co_return std::move(report_);
  }

 private:
  bool may_move() const { return !rules_.empty() || options_.cold_partitions; }
  std::chrono::milliseconds scan_period() const { return options_.day / kScansPerDay; }

  Task<> follow(const TableVersion& version) {
    CO_TRY(co_await survey_.follow(version, state_.heads));
    note_heads(*version.metadata, job_.clock.now_unix_ms(), scan_period(), state_);
    co_return Unit{};
  }

  /// Call only when work is left.
  bool yields() {
    if (!report_.changed || !options_.should_yield) return false;
    unfinished_ = options_.should_yield() || job_.clock.steady_now() - started_ > kRunTimeMax;
    return unfinished_;
  }

  Task<> move_all() {
    if (job_.dry_run) {
      for (const Move& move : findings_.recalls) count(move);
      for (const Move& move : findings_.transitions) count(move);
      co_return Unit{};
    }
    CO_TRY(co_await recall_all());
    std::ranges::stable_sort(findings_.transitions, {}, &Move::tier);
    for (std::span<const Move> rest = findings_.transitions; !rest.empty() && !unfinished_ && !yields();) {
      job_.control.set_progress(findings_.transitions.size() - rest.size(), findings_.transitions.size(), "files");
      CO_TRY(co_await catch_up());
      if (unfinished_) break;
      const std::span<const Move> batch = first_batch(rest);
      rest = rest.subspan(batch.size());
      CO_TRY(co_await transition(batch));
    }
    co_return Unit{};
  }

  /// Reacts to a rollback or a change of the rules during the run.
  Task<> catch_up() {
    CO_TRY(co_await job_.control.checkpoint());
    CO_TRY_LET(const auto rules, co_await lifecycle::read_rules(job_.store.metadata(), job_.bucket.id));
    unfinished_ = revision_of(rules) != rules_revision_;
    if (unfinished_) co_return Unit{};
    CO_TRY_LET(const TableVersion version, co_await job_.table.load());
    CO_TRY(co_await follow(version));
    co_return co_await recall_all();
  }

  Task<> recall_all() {
    const std::vector<Move> recalls = std::exchange(findings_.recalls, {});
    for (std::size_t first = 0; first < recalls.size() && !yields(); first += kConcurrentRecalls) {
      job_.control.set_progress(first, recalls.size(), "files");
      CO_TRY(co_await job_.control.checkpoint());
      std::vector<Task<>> tasks;
      for (std::size_t i = first; i < std::min(recalls.size(), first + kConcurrentRecalls); ++i) {
        tasks.push_back(options_.mover->recall(job_.bucket.id, recalls[i].version));
      }
      const auto results = co_await gather(job_.runtime, std::move(tasks));
      for (std::size_t i = 0; i < results.size(); ++i) {
        if (!results[i] && ends_run(results[i].error().code)) co_return results[i];
        note_result(recalls[first + i], results[i].code());
      }
    }
    co_return Unit{};
  }

  Task<> transition(std::span<const Move> batch) {
    metadata::GetPins pins{.bucket = job_.bucket.id};
    for (const Move& move : batch) pins.keys.push_back(move.version.key);
    CO_TRY_LET(const std::vector<bool> shared, co_await find_pinned(job_.store.metadata(), pins, job_.table.id()));
    tiers::TransitionRequest request{.bucket = job_.bucket.id,
                                     .tier = batch.front().tier,
                                     .fence = job_.fence,
                                     .for_table = true,
                                     .stopping = options_.stopping};
    std::vector<const Move*> sent;
    for (std::size_t i = 0; i < batch.size(); ++i) {
      const Move& move = batch[i];
      const bool may_be_in_head = !findings_.obstacle.empty() || survey_.is_followed(move.version.key);
      if (shared[i] || (!move.in_head && may_be_in_head)) continue;
      // Only the policy for cold partitions moves a file that current queries read.
      CO_TRY(FIRN_INVARIANT(!move.in_head ||
                            (options_.cold_partitions && options_.cold_partitions->tier == request.tier)));
      request.versions.push_back(move.version);
      sent.push_back(&move);
    }
    if (sent.empty()) co_return Unit{};
    const auto results = co_await options_.mover->transition(std::move(request));
    if (results.code() == Errc::not_found) {
      co_return client_error(Errc::not_found, fmt::format("There is no tier {}.", batch.front().tier));
    }
    if (!results) co_return results.error();
    for (std::size_t i = 0; i < sent.size(); ++i) note_result(*sent[i], results->at(i));
    co_return Unit{};
  }

  void note_result(const Move& move, std::optional<Errc> failure) {
    if (!failure) return count(move);
    ++failures_;
    ++findings_.skipped[failure == Errc::precondition_failed ? "changed meanwhile" : "cannot be read"];
  }

  void count(const Move& move) {
    const bool recalled = move.tier.empty();
    report_.changed = true;
    ++report_.counts[recalled ? "files_recalled" : "files_moved"];
    report_.counts[recalled ? "bytes_recalled" : "bytes_moved"] += move.size_bytes;
    FileTotals& tiered = state_.tiered;
    if (!move.from_tier) {
      tiered = {tiered.files + 1, tiered.bytes + move.size_bytes};
    } else if (recalled && move.is_data && tiered.files != 0) {
      tiered = {tiered.files - 1, tiered.bytes - std::min(tiered.bytes, move.size_bytes)};
    }
  }

  std::string describe(const TableMetadata& table) const {
    std::string reason = may_move() ? "No file is due." : "No lifecycle rule or policy moves files.";
    if (report_.changed) {
      reason = fmt::format("{} {} to tiers, and {} {}.", job_.dry_run ? "Would move" : "Moved",
                           counted(report_.counts.at("files_moved"), "file"), job_.dry_run ? "recall" : "recalled",
                           report_.counts.at("files_recalled"));
    }
    if (unfinished_ || findings_.truncated) reason += " More files are due.";
    if (failures_ != 0) reason += fmt::format(" {} will be tried again.", counted(failures_, "file"));
    if (options_.cold_partitions && !PartitionPeriods(table).any()) {
      reason += " The policy has a cold tier, but the table is not partitioned by time.";
    }
    if (!findings_.obstacle.empty()) reason += " Lifecycle rules move no file. " + findings_.obstacle;
    return reason;
  }

  const TableJob& job_;
  const TieringOptions& options_;
  TieringState& state_;
  const metadata::Revision rules_revision_;
  const TransitionRules rules_;
  const std::chrono::steady_clock::time_point started_ = job_.clock.steady_now();
  Findings findings_;
  Survey survey_;
  JobReport report_;
  std::uint64_t failures_ = 0;
  bool unfinished_ = false;
};

}  // namespace
}  // namespace tiering

Task<BucketTiering> read_bucket_tiering(metadata::Client& client, BucketId bucket) {
  CO_TRY_LET(const auto stored, co_await lifecycle::read_rules(client, bucket));
  BucketTiering found{.is_in_use = stored && std::ranges::any_of(stored->rules.rules, tiering::has_transition),
                      .rules_revision = tiering::revision_of(stored)};
  if (found.is_in_use) co_return found;
  CO_TRY_LET(const metadata::BucketUsage usage, co_await client.usage(bucket));
  found.is_in_use = usage.tiered_versions != 0;
  co_return found;
}

Task<JobReport> tier_table(const TableJob& job, const TieringOptions& options, TieringState& state) {
  if (!job.table.in_built_in_catalog()) {
    co_return JobReport{.reason =
                            "The table is in another catalog, so lifecycle rules treat its files as plain objects."};
  }
  CO_TRY(FIRN_INVARIANT(options.mover != nullptr));
  CO_TRY_LET(const auto stored, co_await lifecycle::read_rules(job.store.metadata(), job.bucket.id));
  tiering::Run run(job, options, state, stored);
  co_return co_await run.run();
}

}  // namespace firn::iceberg
