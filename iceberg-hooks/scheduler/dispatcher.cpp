#include "dispatcher.h"

#include <fmt/format.h>

#include <algorithm>
#include <exception>
#include <tuple>
#include <utility>

#include "firn/base/log.h"
#include "firn/base/try.h"
#include "firn/base/wait_on.h"
#include "firn/iceberg/future_times.h"
#include "firn/metadata/table_queue.h"
#include "table_metrics.h"

namespace firn::iceberg {
namespace {

using metadata::Entry;

/// Rows read from the head of each queue, beyond those of tables that are claimed.
constexpr std::size_t kHeadRows = 16;
/// Heartbeats carry the progress that `firn table` shows.
constexpr std::chrono::seconds kRequestHeartbeat{1};
constexpr int kHeartbeatsPerTimeout = 6;
/// New keys carry the present time, give or take this. A listing from the start, once a minute, finds any others.
constexpr UnixMs kCursorMarginMs = 10'000;
constexpr std::chrono::minutes kCursorReset{1};

/// Where the next listing must begin to include `rows` and all new keys. The time follows `prefix_bytes` in a key.
UnixMs next_cursor(const std::vector<Entry>& rows, std::size_t prefix_bytes, UnixMs listed_ms) {
  const UnixMs newest = listed_ms - kCursorMarginMs;
  return rows.empty() ? newest : std::min(newest, split_timed_key(rows.front().key.substr(prefix_bytes)).first);
}

}  // namespace

Dispatcher::Dispatcher(SchedulerContext& context)
    : context_(context),
      budget_(context.options.cpu_percent, context.options.borrowable_cores, read_cpu_sample),
      gate_(context.runtime.io(0).get_executor()),
      cursors_(context.metadata.groups()) {}

Task<jobs::Outcome> Dispatcher::pass() {
  if (context_.stopping) co_return jobs::Outcome{};
  table_metrics().cpu_budget_percent.set(budget_.update(context_.clock.steady_now()));
  Result<> healthy = co_await send_heartbeats();
  if (!context_.options.brake.clock_agrees()) {
    co_return jobs::Outcome{.reason = "no job starts while this node's clock differs from those of the others"};
  }
  Work work;
  // One group without a leader must not stop the work in the others.
  for (std::uint16_t group = 0; group < context_.metadata.groups(); ++group) {
    const metadata::GroupId id{group};
    if (auto read = co_await read_group(id, work); !read) healthy = std::move(read);
  }
  // After a failed read the timeouts start again: the holders could not write their heartbeats either.
  claims_ = std::move(work.claims);
  attempted_.clear();
  started_ = 0;
  table_metrics().requests.set(std::ssize(work.requests));
  std::ranges::stable_sort(work.requests, {}, &Candidate::due_ms);
  CO_TRY(co_await serve_requests(work.requests));
  // Even a job that deletes nothing would date its commit and its next run by the wrong clock.
  const bool is_far_ahead = context_.options.brake.clock_gap() >= jobs::kClockJumpMax;
  if (context_.options.automatic && !is_far_ahead) {
    CO_TRY(co_await serve_automatic(work));
    CO_TRY(co_await serve_offers(work.offers));
  }
  CO_TRY(std::move(healthy));
  const bool has_work = !work.requests.empty() || !work.automatic.empty() || !work.offers.empty();
  if (!has_work && claims_.empty() && running_.empty()) {
    const std::chrono::milliseconds until_due(work.next_due_ms - context_.now());
    co_return jobs::Outcome{.quiet = std::min<std::chrono::milliseconds>(until_due, jobs::kQuiet)};
  }
  if (started_ == 0) co_return jobs::Outcome{};
  co_return jobs::Outcome{jobs::Outcome::Kind::worked, fmt::format("tables claimed: {}", started_)};
}

Task<> Dispatcher::read_group(metadata::GroupId group, Work& work) {
  const BucketId scope = metadata::group_scope(group);
  Cursors& cursors = cursors_.at(group.value);
  const TimePoint now = context_.clock.steady_now();
  if (now >= cursors.next_reset) cursors = {.next_reset = now + kCursorReset};
  metadata::ListEntriesTogether query{.scope = scope};
  const auto list = [&](std::string_view kind, std::string start_after, std::size_t limit) {
    query.listings.push_back({scope, std::string(kind), {}, std::move(start_after), static_cast<std::uint32_t>(limit)});
  };
  list(Heartbeat::kKind, {}, metadata::kPageRowsMax);
  list(JobRequest::kKind, request_id(group, cursors.requests_ms, {}), metadata::kPageRowsMax);
  if (context_.options.automatic) {
    const std::size_t head = kHeadRows + claims_.size() + context_.options.jobs_max;
    list(metadata::kTableQueueKind, metadata::timed_key(cursors.queue_ms, {}), head);
    list(kTimerKind, metadata::timed_key(cursors.timers_ms, {}), head);
    list(kOfferKind, {}, metadata::kPageRowsMax);
  }
  const UnixMs listed_ms = context_.now();
  CO_TRY_LET(auto pages, co_await context_.metadata.read(std::move(query)));
  pages.resize(5);
  cursors.requests_ms = next_cursor(pages[1].rows, 1, listed_ms);
  cursors.queue_ms = next_cursor(pages[2].rows, 0, listed_ms);
  cursors.timers_ms = next_cursor(pages[3].rows, 0, listed_ms);
  CO_TRY(note_claims(scope, pages[0].rows, work));
  note_due(scope, pages[2].rows, false, work);
  note_due(scope, pages[3].rows, true, work);
  note_offers(scope, pages[4].rows, work);
  co_return note_requests(scope, pages[1].rows, work);
}

Result<> Dispatcher::note_claims(BucketId scope, const std::vector<Entry>& heartbeats, Work& work) const {
  for (const Entry& entry : heartbeats) {
    TRY_LET(Heartbeat heartbeat, metadata::decode_value<Heartbeat>(entry.value));
    Seen seen{.scope = scope,
              .claim = std::move(heartbeat.claim),
              .revision = heartbeat.claim_revision == metadata::kAbsent ? entry.revision : heartbeat.claim_revision,
              .heartbeat = entry.revision,
              .unchanged_since = context_.clock.steady_now()};
    const auto before = claims_.find(heartbeat.claim_key);
    if (before != claims_.end() && before->second.heartbeat == seen.heartbeat) {
      seen.unchanged_since = before->second.unchanged_since;
    }
    work.claims.emplace(std::move(heartbeat.claim_key), std::move(seen));
  }
  return {};
}

Result<> Dispatcher::note_requests(BucketId scope, const std::vector<Entry>& requests, Work& work) {
  for (const Entry& entry : requests) {
    TRY_LET(JobRequest request, metadata::decode_value<JobRequest>(entry.value));
    Candidate candidate{entry.modified_ms, scope, request.table, entry.key, std::move(request), {}};
    // The request may be finished by the time of the claim.
    candidate.consumed.push_back(
        {.kind = std::string(JobRequest::kKind), .key = entry.key, .expected = entry.revision});
    work.requests.push_back(std::move(candidate));
  }
  return {};
}

void Dispatcher::note_due(BucketId scope, const std::vector<Entry>& entries, bool timers, Work& work) const {
  const UnixMs now = context_.now();
  for (const Entry& entry : entries) {
    Candidate candidate{.scope = scope};
    std::tie(candidate.due_ms, candidate.table) = split_timed_key(entry.key);
    // A commit that was dated by a wrong clock must not keep its table waiting.
    const bool misdated = is_future(candidate.due_ms, now);
    if (!timers) candidate.due_ms = misdated ? now : candidate.due_ms + context_.options.delay.count();
    work.next_due_ms = std::min(work.next_due_ms, candidate.due_ms);
    if (candidate.due_ms > now) continue;
    candidate.consumed.push_back(remove_entry(timers ? kTimerKind : metadata::kTableQueueKind, entry.key));
    candidate.consumed.back().expected = entry.revision;
    if (!timers) candidate.consumed.push_back(remove_entry(metadata::kTableQueuedKind, candidate.table));
    work.automatic.push_back(std::move(candidate));
  }
}

void Dispatcher::note_offers(BucketId scope, const std::vector<Entry>& offers, Work& work) {
  for (const Entry& entry : offers) {
    work.offers.push_back({.due_ms = entry.modified_ms, .scope = scope, .table = entry.key});
    work.offers.back().consumed.emplace_back(remove_entry(kOfferKind, entry.key)).expected = entry.revision;
  }
}

std::string Dispatcher::free_slot() const {
  for (std::size_t number = 0;; ++number) {
    std::string slot = fmt::format("{}-{}", context_.options.node.value, number);
    const auto seen = [&](const auto& each) { return each.second.claim.slot == slot; };
    const auto running = [&](const auto& each) { return each.second.run->assignment().claim.slot == slot; };
    if (std::ranges::none_of(claims_, seen) && std::ranges::none_of(running_, running)) return slot;
  }
}

bool Dispatcher::is_abandoned(const std::string& key, const Seen& seen) const {
  if (running_.contains(key)) return false;
  // This node's own claim without a run is from before a restart, or could not be released.
  if (seen.claim.node == context_.options.node) return true;
  return context_.clock.steady_now() - seen.unchanged_since > context_.takeover_timeout();
}

bool Dispatcher::is_claimable(const std::string& key) const {
  if (running_.contains(key) || attempted_.contains(key)) return false;
  const auto seen = claims_.find(key);
  return seen == claims_.end() || is_abandoned(key, seen->second);
}

bool Dispatcher::has_slot(bool dry_run) const {
  // A dry run starts no worker, and must not interrupt real work.
  if (context_.stopping) return false;
  return dry_run ? running_.size() == slots_.claimed : slots_.taken() < context_.options.jobs_max;
}

/// Interrupts one automatic job, once idle nodes have had time to take the request. The node that received the
/// request does so, and any other only if that one does not react.
void Dispatcher::make_room(const Candidate& request) {
  const bool own = request.request->node == context_.options.node;
  SchedulerContext::Duration wait = own ? 2 * context_.tick() : context_.takeover_timeout();
  if (context_.options.node == NodeId{}) wait = {};
  if (context_.now() - request.due_ms < wait.count()) return;
  RunControl* victim = nullptr;
  for (const auto& [key, running] : running_) {
    if (running.run->assignment().request || running.run->control().has_lent_slot()) continue;
    victim = &running.run->control();
    if (victim->interrupted()) return;
  }
  if (victim != nullptr) victim->interrupt(Errc::cancelled);
}

Task<> Dispatcher::serve_requests(const std::vector<Candidate>& requests) {
  for (const Candidate& candidate : requests) {
    const std::string& key = candidate.claim_key();
    const bool dry_run = candidate.request->dry_run;
    if (const auto own = running_.find(key); own != running_.end() && !own->second.run->assignment().request) {
      own->second.run->control().interrupt(Errc::cancelled);
    }
    if (is_claimable(key) && has_slot(dry_run)) {
      CO_TRY(co_await claim(candidate));
    } else if (is_claimable(key) && !dry_run) {
      make_room(candidate);
    }
    // Later requests and automatic jobs leave this table alone.
    attempted_.insert(key);
  }
  co_return Unit{};
}

Task<> Dispatcher::serve_automatic(Work& work) {
  std::ranges::stable_sort(work.automatic, {}, &Candidate::due_ms);
  // An abandoned claim comes first. Its queue entry is gone, so the claim alone says that the table has work.
  for (const auto& [key, seen] : claims_) {
    if (!seen.claim.request.empty() || !is_abandoned(key, seen)) continue;
    work.automatic.insert(work.automatic.begin(), {.due_ms = context_.now(), .scope = seen.scope, .table = key});
  }
  UnixMs lag_ms = 0;
  for (const Candidate& candidate : work.automatic) {
    if (!is_claimable(candidate.table)) continue;
    if (has_slot(false)) {
      CO_TRY(co_await claim(candidate));
    } else {
      lag_ms = std::max(lag_ms, context_.now() - candidate.due_ms);
    }
  }
  others_wait_ = lag_ms > 2 * context_.tick().count();
  table_metrics().lag_seconds.set(lag_ms / 1000);
  co_return Unit{};
}

/// Shares get only the slots that no table needs.
Task<> Dispatcher::serve_offers(std::vector<Candidate>& offers) {
  if (context_.clock.steady_now() < context_.takes_shares_from) co_return Unit{};
  std::ranges::stable_sort(offers, {}, &Candidate::due_ms);
  for (const Candidate& offer : offers) {
    if (has_slot(false) && is_claimable(offer.table)) CO_TRY(co_await claim(offer));
  }
  co_return Unit{};
}

Task<> Dispatcher::claim(const Candidate& candidate) {
  const std::string& key = candidate.claim_key();
  attempted_.insert(key);
  Assignment assignment{.table = candidate.table,
                        .claim = {context_.options.node, candidate.request_id, 0, free_slot()},
                        .fence = {candidate.scope, std::string(Claim::kKind), key},
                        .request = candidate.request};
  const auto lost = claims_.find(key);
  assignment.taken_over = lost != claims_.end();
  if (assignment.taken_over && lost->second.claim.request == candidate.request_id) {
    assignment.claim.takeovers = lost->second.claim.takeovers + 1;
  }
  metadata::ChangeEntries command{.scope = candidate.scope, .changes = candidate.consumed};
  command.changes.push_back(put_record(key, assignment.claim));
  command.changes.back().expected = assignment.taken_over ? lost->second.revision : metadata::kAbsent;
  command.changes.push_back(put_record(assignment.claim.slot, Heartbeat{.claim_key = key, .claim = assignment.claim}));
  command.changes.back().expected = metadata::kAbsent;
  if (assignment.taken_over) {
    // A heartbeat since the last read shows that the holder is alive after all.
    command.changes.push_back(remove_entry(Heartbeat::kKind, lost->second.claim.slot));
    command.changes.back().expected = lost->second.heartbeat;
  }
  const auto revision = co_await context_.metadata.execute(std::move(command));
  if (revision.code() == Errc::revision_mismatch) co_return Unit{};  // Another node was faster.
  CO_TRY_LET(assignment.fence.revision, revision);
  if (!gate_.enter()) co_return Unit{};

  if (assignment.taken_over) table_metrics().takeovers.add();
  const auto others_wait = [this] { return others_wait_ || slots_.reclaimed > 0; };
  auto run = std::make_shared<TableRun>(context_, budget_, slots_, std::move(assignment), others_wait);
  if (!run->is_dry_run()) ++slots_.claimed;
  running_[key] = {run, context_.clock.steady_now()};
  table_metrics().running.set(std::ssize(running_));
  ++started_;
  spawn_quiet(context_.runtime.io(0), carry_out(std::move(run), Gate::Pass(gate_)));
  co_return Unit{};
}

boost::asio::awaitable<void> Dispatcher::carry_out(std::shared_ptr<TableRun> run, [[maybe_unused]] Gate::Pass pass) {
  Result<> result;
  try {
    result = co_await run->execute();
  } catch (const std::exception& thrown) {
    result = error(Errc::internal, thrown.what());
  }
  running_.erase(run->assignment().fence.key);
  if (!run->is_dry_run()) --slots_.claimed;
  run->control().end_loan();
  table_metrics().running.set(std::ssize(running_));
  if (context_.stopping) co_return;
  if (result || result.code() == Errc::stale_attempt) {
    context_.wake();
  } else {
    log::warn("cannot store the result of a job on table {}: {}", run->assignment().table, reason_of(result.error()));
  }
}

Task<> Dispatcher::send_heartbeats() {
  const TimePoint now = context_.clock.steady_now();
  std::vector<std::shared_ptr<TableRun>> due;
  for (auto& [key, running] : running_) {
    SchedulerContext::Duration period = context_.takeover_timeout() / kHeartbeatsPerTimeout;
    if (running.run->assignment().request) period = kRequestHeartbeat;
    if (now - running.last_heartbeat < period) continue;
    running.last_heartbeat = now;
    due.push_back(running.run);
  }
  Result<> all;
  for (const auto& run : due) {
    const metadata::EntryFence& fence = run->assignment().fence;
    metadata::ChangeEntries command{.scope = fence.scope, .fence = fence};
    const Heartbeat heartbeat{fence.key, run->assignment().claim, fence.revision, run->control().progress()};
    command.changes.push_back(put_record(heartbeat.claim.slot, heartbeat));
    const auto written = co_await context_.metadata.execute(std::move(command));
    if (written.code() == Errc::stale_attempt) {
      run->control().interrupt(Errc::stale_attempt);
    } else if (!written) {
      all = written.error();
    }
  }
  co_return all;
}

}  // namespace firn::iceberg
