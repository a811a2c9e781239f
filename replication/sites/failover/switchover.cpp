// A switchover keeps no state of its own: each step follows from the bindings of both sites.
#include <fmt/format.h>

#include <algorithm>
#include <map>
#include <set>
#include <utility>

#include "control/site_view.h"
#include "failover/selection.h"
#include "failover/target_reads.h"
#include "firn/base/invariant.h"
#include "firn/base/log.h"
#include "firn/base/sleep.h"
#include "firn/identity/replication.h"
#include "firn/metadata/catch_up.h"
#include "firn/replication/failover.h"
#include "firn/replication/identities.h"
#include "firn/replication/peers.h"

namespace firn::replication {
namespace {

using namespace std::chrono_literals;
using metadata::BoundBucket;
using Role = metadata::Binding::Role;
using State = SwitchoverProgress::State;

// Writes pause until the target has applied its backlog. It applies this much in about two seconds.
constexpr std::uint64_t kSwitchoverLagMax = 2000;
constexpr std::uint64_t kLagBytesMax = 64 << 20;
constexpr std::uint64_t kLagSecondsMax = 2;
constexpr std::size_t kNamesMax = 10;
constexpr std::chrono::seconds kBacklogWaitMax = 5s;
constexpr std::chrono::milliseconds kBacklogPoll = 100ms;

/// Takes a step of the switchover to the caller.
struct RequestSwitchover {
  static constexpr std::string_view kCall = "switchover";
  using Response = SwitchoverProgress;
  std::string bucket;
  bool now = false;
};

/// A former writer must first be fenced, and resync if it has changes of its own.
bool needs_sync(const BoundBucket& own, const BoundBucket& theirs) {
  if (theirs.binding.sync || theirs.binding.role == Role::shadow || is_unchecked(theirs.binding.problem)) return true;
  if (theirs.binding.role == Role::writer) {
    return theirs.binding.terms.back().number < highest_term(own.binding).number;
  }
  return metadata::relate(theirs, own).kind == metadata::Relation::Kind::forked;
}

Error cannot_take_over(const BoundBucket& own, const Member& target, const std::string& why) {
  return client_error(Errc::site_conflict, fmt::format("The site {} cannot take over the bucket {}. {} See "
                                                       "`firn site status`.",
                                                       target.name, own.binding.name, why));
}

/// The target cannot take over a history that it does not follow.
Result<> check_follows(const BoundBucket& own, const BoundBucket& theirs, const Member& target) {
  using Kind = metadata::Relation::Kind;
  const metadata::Problem& problem = theirs.binding.problem;
  const Kind relation = metadata::relate(theirs, own).kind;
  std::string why = problem.kind > metadata::Problem::Kind::failing ? problem.message : "";
  if (relation == Kind::ahead || relation == Kind::diverged) why = "It has changes that this site does not have.";
  if (why.empty()) return {};
  return cannot_take_over(own, target, why);
}

/// A returning site sets aside the versions in a promoted writer's holes. The next writer would not report those holes.
Task<> check_holes_are_known(const Services& services, const Membership& membership, const BoundBucket& own) {
  const metadata::Term& term = own.binding.terms.back();
  if (own.binding.holes == 0 || term.kind != metadata::Term::Kind::promotion) co_return Unit{};
  CO_TRY_LET(const auto summaries, co_await read_summaries(services, membership));
  for (const PeerSummary& each : summaries) {
    if (!each.peer.takes(own.binding.name)) continue;
    if (each.summary) {
      const auto index = index_by_uuid(*each.summary);
      const auto theirs = index.find(own.binding.uuid);
      if (theirs == index.end() || !metadata::outranks(term, theirs->second->binding.terms.back())) continue;
    }
    co_return client_error(Errc::site_conflict,
                           fmt::format("The site {} may have versions of {} that this site skipped. Wait until it has "
                                       "returned, or remove it.",
                                       each.peer.name, own.binding.name));
  }
  co_return Unit{};
}

/// One step at the site that gives up its buckets.
class Handover {
 public:
  Handover(const Services& services, Membership membership, Member target, RequestSwitchover request)
      : services_(services),
        membership_(std::move(membership)),
        target_(std::move(target)),
        request_(std::move(request)) {}

  Task<SwitchoverProgress> step() {
    if (!request_.bucket.empty() && !target_.takes(request_.bucket)) {
      co_return client_error(Errc::site_conflict,
                             fmt::format("The site {} does not replicate {}.", target_.name, request_.bucket));
    }
    CO_TRY(co_await compare());
    if (!request_.now) CO_TRY(co_await await_backlog());
    if (progress_.state < State::handed_over) co_return progress_;
    for (const BoundBucket& bound : written_) CO_TRY(co_await check_holes_are_known(services_, membership_, bound));
    CO_TRY(co_await check_target_reads(services_, membership_, target_, written_));
    if (moves_home()) {
      CO_TRY(co_await move_home(services_.metadata, target_.id));
      CO_TRY_LET(membership_, co_await require_membership(services_.metadata));
      // No bucket is created here from now on. One that was created a moment ago must move too.
      CO_TRY(co_await compare());
      if (progress_.state < State::handed_over) co_return progress_;
    }
    std::vector<Task<>> commands;
    for (const BoundBucket& bound : written_) commands.push_back(hand_over(bound.binding));
    CO_TRY(co_await run_in_batches(services_.runtime, std::move(commands)));
    if (!written_.empty()) log::info("switchover: {} buckets handed over to site {}", written_.size(), target_.name);
    co_return progress_;
  }

 private:
  bool moves_home() const {
    return request_.bucket.empty() && target_.all_buckets && membership_.set.home.site == membership_.self;
  }

  /// A replica reports a stall only after some seconds. So writes continue until it has applied the present backlog.
  Task<> await_backlog() {
    const auto deadline = std::chrono::steady_clock::now() + kBacklogWaitMax;
    const BoundBuckets first = written_;
    const auto is_pending = [this](const BoundBucket& own) {
      const auto applied = applied_.find(own.binding.uuid);
      return applied != applied_.end() && applied->second < own.head.sequence;
    };
    while (progress_.state >= State::handed_over && std::ranges::any_of(first, is_pending)) {
      if (std::chrono::steady_clock::now() >= deadline) {
        progress_.state = State::catching_up;
        break;
      }
      co_await async_sleep(kBacklogPoll);
      CO_TRY(co_await compare());
    }
    co_return Unit{};
  }

  /// Sets `progress_`, and lists the buckets that this site still writes.
  Task<> compare() {
    CO_TRY(co_await enroll_buckets(services_, membership_));
    const ReadSummary query{};
    const CallOptions options{.timeout = 5s};
    const auto summary = co_await services_.peers.call(target_, query, options);
    if (!summary) {
      const Error& failure = summary.error();
      co_return client_error(Errc::site_unreachable,
                             fmt::format("Cannot reach the site {}: {}", target_.name,
                                         failure.message.empty() ? failure.detail : failure.message));
    }
    CO_TRY(check_summary(*summary, membership_.set.id));
    // After the summary, so that the target is not ahead merely because of new writes.
    CO_TRY_LET(const BoundBuckets own, co_await select_buckets(services_.metadata, request_.bucket));
    const auto index = index_by_uuid(*summary);
    progress_ = {};
    written_.clear();
    applied_.clear();
    problems_.clear();
    // The replica has the problem, also during a resync, in which the index has its shadow.
    for (const BoundBucket& theirs : summary->buckets) {
      if (theirs.binding.role == Role::replica) problems_[theirs.binding.uuid] = theirs.binding.problem;
    }
    for (const BoundBucket& bound : own) {
      const auto theirs = index.find(bound.binding.uuid);
      if (target_.takes(bound.binding.name)) CO_TRY(add(bound, theirs == index.end() ? nullptr : theirs->second));
    }
    const bool gave_home = membership_.set.home.site == target_.id;
    bool awaits_home = gave_home && summary->set.home.site != target_.id;
    if (moves_home() || (gave_home && request_.bucket.empty())) {
      CO_TRY_LET(const IdentityRole role, co_await read_identity_role(services_, membership_, target_));
      if (moves_home() && role != IdentityRole::copy) progress_.syncing.emplace_back("(users and keys)");
      awaits_home = awaits_home || (gave_home && role == IdentityRole::copy);
    }
    progress_.state = next_state(awaits_home);
    co_return Unit{};
  }

  Result<> add(const BoundBucket& own, const BoundBucket* theirs) {
    const bool writes = own.binding.role == Role::writer;
    const metadata::SiteRef& writer = highest_term(own.binding).writer;
    if (!writes && writer.id != target_.id) {
      ++progress_.other_writers;
      if (request_.bucket.empty()) return {};
      return client_error(Errc::site_conflict, fmt::format("The site {} writes {}. Run the command there or at {}.",
                                                           writer.name, request_.bucket, target_.name));
    }
    ++progress_.buckets;
    if (writes) written_.push_back(own);
    const metadata::Problem& problem = problems_[own.binding.uuid];
    const bool awaits_resync = is_unchecked(problem) || problem.kind == metadata::Problem::Kind::diverged;
    if (problem.kind != metadata::Problem::Kind::none && !awaits_resync) {
      return cannot_take_over(own, target_, fmt::format("Its replica is stalled: {}.", problem.message));
    }
    if (theirs == nullptr || needs_sync(own, *theirs)) {
      if (progress_.syncing.size() < kNamesMax) progress_.syncing.push_back(own.binding.name);
      return {};
    }
    if (!writes && theirs->binding.role == Role::writer) {
      ++progress_.writable;
      return {};
    }
    TRY(check_follows(own, *theirs, target_));
    applied_[own.binding.uuid] = theirs->head.sequence;
    progress_.lag_changes += own.head.sequence - std::min(own.head.sequence, theirs->head.sequence);
    progress_.lag_bytes += own.total_bytes - std::min(own.total_bytes, theirs->total_bytes);
    return {};
  }

  State next_state(bool awaits_home) const {
    if (!progress_.syncing.empty()) return State::syncing;
    const std::uint64_t rate = std::min(target_.bytes_per_second, kLagBytesMax / kLagSecondsMax);
    const std::uint64_t bytes_max = rate == 0 ? kLagBytesMax : rate * kLagSecondsMax;
    const bool is_far = progress_.lag_changes > kSwitchoverLagMax || progress_.lag_bytes > bytes_max;
    if (is_far && !written_.empty() && !request_.now) return State::catching_up;
    const bool done = progress_.writable == progress_.buckets && !awaits_home && !moves_home();
    return done ? State::done : State::handed_over;
  }

  /// The term is this site's last change, so the target has every acknowledged write when it becomes the writer.
  Task<> hand_over(metadata::Binding binding) {
    // A promotion has ended the catch-up. With its record, this site would count as incomplete and serve no changes.
    if (binding.holes > 0) {
      const std::optional<metadata::CatchUp> none;
      CO_TRY(co_await metadata::write_catch_up(services_.metadata, binding.bucket, none));
    }
    // The target has a complete copy of this history.
    CO_TRY(FIRN_INVARIANT(applied_.contains(binding.uuid)));
    const metadata::BeginTerm command{.bucket = binding.bucket,
                                      .kind = metadata::Term::Kind::switchover,
                                      .writer = target_.ref(),
                                      .expected_term = binding.terms.back().number};
    const auto begun = co_await services_.metadata.execute(command);
    // The next step sees the effect of a concurrent change.
    if (begun || begun.code() == Errc::site_conflict || begun.code() == Errc::no_such_bucket) co_return Unit{};
    co_return begun.error();
  }

  const Services& services_;
  Membership membership_;
  const Member target_;
  const RequestSwitchover request_;
  SwitchoverProgress progress_;
  BoundBuckets written_;
  // The state of the target's replicas.
  std::map<Uuid, std::uint64_t> applied_;
  std::map<Uuid, metadata::Problem> problems_;
};

Task<SwitchoverProgress> serve_request(const Services& services, const Caller& caller,
                                       const RequestSwitchover& request) {
  Handover handover(services, caller.membership, caller.peer, request);
  co_return co_await handover.step();
}

void merge(SwitchoverProgress& sum, const SwitchoverProgress& part) {
  sum.state = std::min(sum.state, part.state);
  sum.buckets += part.buckets - std::min(part.buckets, part.writable);
  sum.lag_changes += part.lag_changes;
  sum.lag_bytes += part.lag_bytes;
  sum.syncing.insert(sum.syncing.end(), part.syncing.begin(), part.syncing.end());
}

/// One step at the target: it asks the writers of its replicas, and the home, to take theirs.
Task<SwitchoverProgress> take_over(const Services& services, const Membership& membership, RequestSwitchover request) {
  std::set<Uuid> writers;
  const bool takes_home = request.bucket.empty() && membership.own().all_buckets;
  if (takes_home) writers.insert(membership.set.home.site);
  CO_TRY_LET(const BoundBuckets own, co_await select_followed(services.metadata, membership.own(), request.bucket));
  SwitchoverProgress sum;
  for (const BoundBucket& bound : own) {
    if (bound.binding.role == Role::writer) {
      sum.buckets = ++sum.writable;
      continue;
    }
    sum.state = State::handed_over;
    // The fence names this site while the end of the log is still on its way.
    const bool arriving = highest_term(bound.binding).writer.id == membership.self;
    writers.insert((arriving ? bound.binding.terms.back() : highest_term(bound.binding)).writer.id);
  }
  writers.erase(membership.self);
  if (takes_home && membership.set.home.site == membership.self) {
    CO_TRY_LET(const identity::Standing standing, co_await services.identities.standing());
    if (standing.source.manager != Uuid{}) sum.state = State::handed_over;
  }
  const CallOptions options{.timeout = 20s};
  for (const Uuid& id : writers) {
    const Member* writer = membership.set.find(id);
    if (writer == nullptr)
      co_return client_error(Errc::site_conflict, "A writer was removed. Use `firn site promote`.");
    CO_TRY_LET(const SwitchoverProgress part, co_await services.peers.call(*writer, request, options));
    merge(sum, part);
  }
  co_return sum;
}

}  // namespace

Task<SwitchoverProgress> advance_switchover(const Services& services, Switchover request) {
  CO_TRY_LET(Membership membership, co_await require_membership(services.metadata));
  const Member* found = membership.set.find(std::string_view(request.target));
  if (found == nullptr) co_return client_error(Errc::invalid_argument, "There is no site " + request.target + ".");
  const Member target = *found;
  const RequestSwitchover step{.bucket = request.bucket, .now = request.now};
  if (target.id == membership.self) co_return co_await take_over(services, membership, step);
  Handover handover(services, std::move(membership), target, step);
  CO_TRY_LET(SwitchoverProgress progress, co_await handover.step());
  if (progress.buckets == 0 && progress.other_writers != 0) {
    co_return client_error(Errc::site_conflict,
                           "This site is not the writer. Run the command at the writer or at " + target.name + ".");
  }
  co_return progress;
}

void serve_switchover(Calls& calls, const Services& services) {
  calls.serve<RequestSwitchover>(services, serve_request);
}

}  // namespace firn::replication
