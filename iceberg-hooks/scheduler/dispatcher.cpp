#include "dispatcher.h"

#include <algorithm>
#include <exception>
#include <utility>

#include "firn/base/log.h"
#include "firn/base/wait_on.h"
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
constexpr UnixMs kClockErrorMs = 900'000;

}  // namespace

Dispatcher::Dispatcher(SchedulerContext& context)
    : context_(context), budget_(context.options.cpu_percent), gate_(context.runtime.io(0).get_executor()) {}

Task<jobs::Outcome> Dispatcher::pass() {
  if (context_.stopping) co_return jobs::Outcome{};
  Result<> healthy = co_await send_heartbeats();
  if (!context_.options.clock_is_right()) {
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
  if (context_.options.automatic) CO_TRY(co_await serve_automatic(work));
  CO_TRY(std::move(healthy));
  if (started_ == 0) co_return jobs::Outcome{};
  co_return jobs::Outcome{jobs::Outcome::Kind::worked, fmt::format("tables claimed: {}", started_)};
}

Task<> Dispatcher::read_group(metadata::GroupId group, Work& work) {
  const BucketId scope = metadata::group_scope(group);
  const auto head = static_cast<std::uint32_t>(kHeadRows + claims_.size() + context_.options.jobs_max);
  metadata::ListEntriesTogether query{.scope = scope};
  for (const std::string_view kind : {Claim::kKind, Heartbeat::kKind, JobRequest::kKind}) {
    query.listings.push_back({.scope = scope, .kind = std::string(kind)});
  }
  for (const std::string_view kind : {metadata::kTableQueueKind, kTimerKind}) {
    if (context_.options.automatic)
      query.listings.push_back({.scope = scope, .kind = std::string(kind), .limit = head});
  }
  CO_TRY_LET(auto pages, co_await context_.metadata.read(std::move(query)));
  pages.resize(5);
  note_claims(scope, pages[0].rows, pages[1].rows, work);
  for (const Entry& entry : pages[2].rows) {
    CO_TRY_LET(JobRequest request, metadata::decode_value<JobRequest>(entry.value));
    Candidate candidate{entry.modified_ms, scope, request.table, entry.key, std::move(request), {}};
    // The request may be finished by the time of the claim.
    candidate.consumed.push_back(
        {.kind = std::string(JobRequest::kKind), .key = entry.key, .expected = entry.revision});
    work.requests.push_back(std::move(candidate));
  }
  for (const bool timer : {false, true}) {
    for (const Entry& entry : pages[timer ? 4 : 3].rows) {
      Candidate candidate{.scope = scope};
      std::tie(candidate.due_ms, candidate.table) = split_timed_key(entry.key);
      // A commit that was dated by a wrong clock must not keep its table waiting.
      const bool misdated = !timer && candidate.due_ms > context_.now() + kClockErrorMs;
      if (!timer) candidate.due_ms = misdated ? context_.now() : candidate.due_ms + context_.options.delay.count();
      if (candidate.due_ms > context_.now()) continue;
      candidate.consumed.push_back(remove_entry(timer ? kTimerKind : metadata::kTableQueueKind, entry.key));
      candidate.consumed.back().expected = entry.revision;
      if (!timer) candidate.consumed.push_back(remove_entry(metadata::kTableQueuedKind, candidate.table));
      work.automatic.push_back(std::move(candidate));
    }
  }
  co_return Unit{};
}

void Dispatcher::note_claims(BucketId scope, const std::vector<Entry>& claims, const std::vector<Entry>& heartbeats,
                             Work& work) const {
  for (const Entry& entry : claims) {
    Seen seen{.scope = scope,
              .claim = metadata::decode_value<Claim>(entry.value).value_or({}),
              .revision = entry.revision,
              .unchanged_since = context_.clock.steady_now()};
    const auto heartbeat = std::ranges::lower_bound(heartbeats, entry.key, {}, &Entry::key);
    if (heartbeat != heartbeats.end() && heartbeat->key == entry.key) seen.heartbeat = heartbeat->revision;
    const auto before = claims_.find(entry.key);
    if (before != claims_.end() && before->second.revision == seen.revision &&
        before->second.heartbeat == seen.heartbeat) {
      seen.unchanged_since = before->second.unchanged_since;
    }
    work.claims.emplace(entry.key, std::move(seen));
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
  const auto used =
      std::ranges::count_if(running_, [&](const auto& each) { return each.second.run->is_dry_run() == dry_run; });
  return !context_.stopping && used < (dry_run ? 1 : context_.options.jobs_max);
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
    if (running.run->assignment().request) continue;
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

Task<> Dispatcher::claim(const Candidate& candidate) {
  const std::string& key = candidate.claim_key();
  attempted_.insert(key);
  Assignment assignment{.table = candidate.table,
                        .claim = {context_.options.node, candidate.request_id},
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
  // A heartbeat since the last read shows that the holder is alive after all.
  command.changes.push_back(remove_entry(Heartbeat::kKind, key));
  if (assignment.taken_over) command.changes.back().expected = lost->second.heartbeat;
  const auto revision = co_await context_.metadata.execute(std::move(command));
  if (revision.code() == Errc::revision_mismatch) co_return Unit{};  // Another node was faster.
  CO_TRY_LET(assignment.fence.revision, revision);
  if (!gate_.enter()) co_return Unit{};

  if (assignment.taken_over) table_metrics().takeovers.add();
  auto run = std::make_shared<TableRun>(context_, budget_, std::move(assignment), [this] { return others_wait_; });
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
    command.changes.push_back(put_record(fence.key, run->control().progress()));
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
