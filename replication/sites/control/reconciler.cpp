#include "firn/replication/reconciler.h"

#include <chrono>
#include <exception>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "control/bucket_pass.h"
#include "control/local_buckets.h"
#include "control/peer_rights.h"
#include "control/peer_watch.h"
#include "control/site_metrics.h"
#include "control/site_pass.h"
#include "firn/base/log.h"
#include "firn/base/wait_on.h"
#include "firn/jobs/passes.h"
#include "firn/replication/identities.h"
#include "firn/replication/peers.h"

namespace firn::replication {
namespace {

using std::chrono::milliseconds;
using std::chrono::steady_clock;

/// How often a site without a set looks for one.
constexpr milliseconds kIdleInterval{1'000};
/// How soon a pass follows a new summary.
constexpr milliseconds kWakeInterval{100};
constexpr milliseconds kStartTimeout{3'000};
constexpr milliseconds kStartCallTimeout{2'000};

/// A loop that runs while this node is a leader and the site is in a set. The loop is one step of its job, because
/// only a running step learns that the leadership was lost.
struct Duty {
  std::function<Task<std::size_t>(const Membership&)> pass;
  PeerWatch* watch = nullptr;  ///< If set, a new summary starts the next pass early.
  int intervals = 1;           ///< Between two passes.
};

Task<std::size_t> guarded(Task<std::size_t> pass) {
  try {
    co_return co_await std::move(pass);
  } catch (const std::exception& thrown) {
    co_return error(Errc::internal, thrown.what());
  }
}

boost::asio::awaitable<void> rest(jobs::Run& run, const Duty& duty, std::size_t buckets, std::uint64_t generation) {
  const auto begun = steady_clock::now();
  const auto earliest = begun + pass_interval(buckets) - pass_interval(0);
  const auto latest = begun + duty.intervals * pass_interval(buckets);
  while (!run.stopping() && steady_clock::now() < latest) {
    co_await run.pause(kWakeInterval);
    if (duty.watch != nullptr && duty.watch->generation() != generation && steady_clock::now() >= earliest) break;
  }
}

boost::asio::awaitable<void> repeat(jobs::Run& run, const Duty& duty) {
  if (duty.watch != nullptr) duty.watch->acquire();
  for (std::size_t buckets = 0; !run.stopping();) {
    jobs::begin_pass(run);
    const std::uint64_t generation = duty.watch != nullptr ? duty.watch->generation() : 0;
    const auto membership = co_await read_membership(run.context().metadata);
    if (membership && !*membership) break;
    Result<std::size_t> passed = buckets;
    if (membership) {
      if (duty.watch != nullptr) duty.watch->track(**membership);
      passed = co_await guarded(duty.pass(**membership));
    } else {
      passed = membership.error();
    }
    buckets = passed.value_or(buckets);
    if (run.stopping()) break;
    Result<jobs::Outcome> outcome = jobs::Outcome{};
    if (!passed) outcome = error(passed.error().code, problem_text(passed.error()));
    jobs::end_pass(run, outcome, std::chrono::ceil<milliseconds>(duty.intervals * pass_interval(buckets)));
    co_await rest(run, duty, buckets, generation);
  }
}

Task<> fence_from(const Services& services, Uuid set, Member peer, const std::vector<metadata::BoundBucket>& written) {
  const ReadSummary request;
  const CallOptions options{.timeout = kStartCallTimeout};
  auto summary = co_await services.peers.call(peer, request, options);
  if (!summary || !check_summary(*summary, set)) {
    log::warn("site {} does not respond; this site accepts writes unless it learns of a newer writer", peer.name);
    co_return Unit{};
  }
  drop_foreign_buckets(*summary, peer);
  const Views views{std::make_shared<const SiteView>(peer.id, *std::move(summary))};
  co_return co_await fence_buckets(services, written, views);
}

Task<> fence_written_buckets(const Services& services, metadata::RecoveredBuckets& recovered) {
  CO_TRY_LET(const auto membership, co_await read_membership(services.metadata));
  if (!membership) co_return Unit{};
  CO_TRY_LET(auto written, co_await list_bindings(services.metadata));
  const Result<> marked = co_await mark_unchecked(services, written, recovered);
  std::erase_if(written, std::not_fn(is_writer));
  if (written.empty()) co_return marked;
  std::vector<Task<>> tasks;
  for (Member& peer : membership->peers()) tasks.push_back(fence_from(services, membership->set.id, peer, written));
  co_return co_await run_all(services.runtime, std::move(tasks));
}

/// So that a key that was revoked while this site was down does not work for a moment.
Task<> copy_identities(const Services& services) {
  CO_TRY_LET(const auto membership, co_await read_membership(services.metadata));
  if (!membership || membership->set.home.site == membership->self) co_return Unit{};
  IdentityPass pass(services);
  CO_TRY(co_await pass.run(*membership));
  co_return Unit{};
}

}  // namespace

struct Reconciler::State {
  const Services& services;
  Followers& followers;
  PeerWatch watch;
  SiteMetrics::Labelled labelled = {};
  metadata::RecoveredBuckets recovered = {};
  std::optional<Result<>> fenced_at_start = {};
  std::optional<Result<>> copied_at_start = {};

  boost::asio::awaitable<void> fence() { fenced_at_start = co_await fence_written_buckets(services, recovered); }
  boost::asio::awaitable<void> copy() { copied_at_start = co_await copy_identities(services); }

  Task<std::size_t> pass_over(metadata::GroupId group, const Membership& membership) {
    const Views views = watch.views();
    const PassState state{.followers = followers, .recovered = recovered};
    co_return co_await reconcile_group(services, membership, views, group, state);
  }

  Task<> keep_buckets(jobs::Run& run) {
    const Duty duty{std::bind_front(&State::pass_over, this, run.group()), &watch};
    co_await repeat(run, duty);
    const Result<> stopped = co_await followers.stop(run.group());
    co_await watch.release();
    co_return stopped;
  }

  Task<> keep_peers(jobs::Run& run) {
    SitePass pass(services, watch);
    const Duty duty{std::bind_front(&SitePass::run, &pass), &watch};
    co_await repeat(run, duty);
    co_await pass.stop();
    co_await watch.release();
    co_return Unit{};
  }

  Task<> keep_identities(jobs::Run& run) {
    IdentityPass pass(services);
    const Duty duty{std::bind_front(&IdentityPass::run, &pass)};
    co_await repeat(run, duty);
    co_return Unit{};
  }

  Task<> keep_metrics(jobs::Run& run) {
    SiteMetrics metrics(services, labelled);
    const Duty duty{std::bind_front(&SiteMetrics::refresh, &metrics), nullptr, 6};
    co_await repeat(run, duty);
    co_return Unit{};
  }

  using Loop = Task<> (State::*)(jobs::Run&);
  Task<jobs::Outcome> step(Loop loop, jobs::Run& run) {
    CO_TRY_LET(const auto membership, co_await read_membership(services.metadata));
    if (!membership) co_return jobs::Outcome{.quiet = jobs::kQuiet};
    CO_TRY(co_await (this->*loop)(run));
    co_return jobs::Outcome{};
  }

  jobs::Job job(std::string name, jobs::Scope scope, Loop loop) {
    return {.name = std::move(name),
            .scope = scope,
            .interval = kIdleInterval,
            .step = std::bind_front(&State::step, this, loop),
            .retry_max = kIdleInterval,
            .fenced = false};
  }
};

Reconciler::Reconciler(const Services& services, Followers& followers)
    : state_(new State{services, followers, PeerWatch(services)}) {}

Reconciler::~Reconciler() = default;

Task<> Reconciler::fence_at_start() {
  // Without a leader the queries wait longer than a start may. They then go on in the background.
  State& state = *state_;
  const auto deadline = steady_clock::now() + kStartTimeout;
  spawn_quiet(state.services.runtime.io(0), state.fence());
  spawn_quiet(state.services.runtime.io(0), state.copy());
  const auto is_over = [&state, deadline] {
    return (state.fenced_at_start && state.copied_at_start) || steady_clock::now() >= deadline;
  };
  co_await wait_until(state.services.runtime, is_over);
  co_return state.fenced_at_start.value_or(error(Errc::request_timeout, "the metadata did not respond in time"));
}

void Reconciler::start(jobs::Runner& runner) {
  runner.add(state_->job("site-buckets", jobs::Scope::group_leader, &State::keep_buckets));
  runner.add(state_->job("site-peers", jobs::Scope::cluster_leader, &State::keep_peers));
  runner.add(state_->job("site-identities", jobs::Scope::cluster_leader, &State::keep_identities));
  runner.add(state_->job("site-metrics", jobs::Scope::cluster_leader, &State::keep_metrics));
}

}  // namespace firn::replication
