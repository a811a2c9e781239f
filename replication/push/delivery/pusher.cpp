#include "firn/push/pusher.h"

#include <fmt/format.h>

#include <algorithm>
#include <boost/asio/post.hpp>
#include <boost/asio/redirect_error.hpp>
#include <boost/asio/steady_timer.hpp>
#include <boost/asio/use_awaitable.hpp>
#include <chrono>
#include <exception>
#include <map>
#include <optional>
#include <string>
#include <utility>

#include "firn/base/gate.h"
#include "firn/base/metrics.h"
#include "firn/base/wait_on.h"
#include "firn/push/targets.h"
#include "round.h"

namespace firn::push {
namespace {

namespace asio = boost::asio;
using SteadyClock = std::chrono::steady_clock;
using Time = SteadyClock::time_point;

constexpr std::size_t kRoundsPerTarget = 4;
/// A change waits this long for the next poll: at most the first value in a busy group, and the second in an idle one.
constexpr std::chrono::milliseconds kBusyInterval{50}, kIdleInterval{500};
/// The pause after a failed round doubles from the first value to the second.
constexpr std::chrono::milliseconds kRetryMin{250}, kRetryMax{16'000};
/// If no poll has listed a stream for this long, it has no work, or this node is no longer its group's leader.
constexpr std::chrono::seconds kPollTimeout{10};
/// Without a backlog the targets matter only for metrics and for closing connections.
constexpr std::chrono::seconds kIdleTargetsInterval{5};
/// A store may need a while to complete a large upload.
constexpr std::chrono::seconds kStallTimeout{60};

Counter& counter(const std::string& name, const std::string& help, const std::string& target) {
  return metrics().counter("firn_bucket_replication_" + name, help, MetricLabels(1, {"target", target}));
}

Gauge& gauge(const std::string& name, const std::string& help, const std::string& target, metadata::GroupId group) {
  const MetricLabels labels{{"target", target}, {"group", std::to_string(group.value)}};
  return metrics().gauge("firn_bucket_replication_" + name, help, labels);
}

/// For a target's buckets in one metadata group. They are exported only while this object lives.
struct Gauges {
  Gauges(const std::string& target, metadata::GroupId group)
      : changes(gauge("lag_changes", "Bucket changes that are not yet processed for the target.", target, group)),
        seconds(gauge("lag_seconds", "Age of the oldest change that is not yet processed.", target, group)),
        failed(gauge("failed_versions", "Versions that were rejected and are being retried.", target, group)),
        stalled(gauge("stalled_buckets", "Buckets whose replication cannot advance.", target, group)) {}
  ~Gauges() {
    for (Gauge* each : {&changes, &seconds, &failed, &stalled}) each->unset();
  }
  Gauges(const Gauges&) = delete;
  Gauges& operator=(const Gauges&) = delete;
  Gauge &changes, &seconds, &failed, &stalled;
};

struct Totals {
  std::uint64_t changes = 0, seconds = 0, failed = 0, stalled = 0;
};

struct Backlog {
  Time polled;
  std::optional<Time> due;  ///< Unset while it runs or waits for a poll. The earliest is served first.
  bool running = false;
  unsigned errors = 0;
  RoundMemory memory;
};

/// The streams of one target.
struct Lane {
  explicit Lane(const std::string& target)
      : name(target),
        sent_bytes(counter("sent_bytes_total", "Object bytes sent to the target, including retries.", target)),
        sent_versions(counter("sent_versions_total", "Versions and delete markers that the target stored.", target)),
        errors(counter("errors_total", "Attempts that ended early and will be repeated.", target)) {}
  const std::string name;
  Counter &sent_bytes, &sent_versions, &errors;
  std::shared_ptr<Destination> destination;  ///< Rounds keep it while the target is replaced.
  std::map<BucketId, Backlog> backlogs;
  std::map<metadata::GroupId, Gauges> gauges;
  std::size_t running = 0;
};

}  // namespace

struct Pusher::State {
  State(Runtime& given_runtime, objects::Store& given_store)
      : runtime(given_runtime),
        store(given_store),
        targets(store.metadata()),
        gate(runtime.io(0).get_executor()),
        expiry(runtime.io(0)) {}

  Task<jobs::Outcome> poll(metadata::GroupId group);
  void set_targets(const TargetsByName& all);
  void start_rounds(Lane& lane);
  asio::awaitable<void> run(Gate::Pass pass, Lane& lane, BucketId bucket);
  asio::awaitable<void> expire(Gate::Pass pass);
  asio::awaitable<void> stop();

  Runtime& runtime;
  objects::Store& store;
  Targets targets;
  Gate gate;
  asio::steady_timer expiry;
  bool expiring = false;
  std::map<std::string, Lane> lanes;
  std::map<metadata::GroupId, Time> polled;
  Time targets_loaded;
};

Task<jobs::Outcome> Pusher::State::poll(metadata::GroupId group) {
  CO_TRY_LET(const auto streams, co_await list_streams(store.metadata(), metadata::group_scope(group), true));
  if (!streams.empty() || SteadyClock::now() - targets_loaded > kIdleTargetsInterval) {
    CO_TRY_LET(const TargetsByName all, co_await read_targets(store.metadata()));
    if (!gate.closed()) set_targets(all);
  }
  if (gate.closed()) co_return jobs::Outcome{};

  const Time now = polled[group] = SteadyClock::now();
  std::map<std::string, Totals> totals;
  std::size_t advancing = 0;
  for (const metadata::ConsumerStatus& status : streams) {
    const std::string name = target_of(status.consumer);
    Lane& lane = lanes.try_emplace(name, name).first->second;
    Backlog& backlog = lane.backlogs[status.consumer.bucket];
    backlog.polled = now;
    if (!backlog.running && !backlog.due) backlog.due = now;
    const StreamState state = state_of(status.consumer).value_or({});
    const bool stalled = !state.error.empty() || !lane.destination;
    advancing += !stalled && (lag_changes(status) > 0 || state.pass != ScanPass::none) ? 1 : 0;
    Totals& total = totals[name];
    total.changes += lag_changes(status);
    total.seconds = std::max(total.seconds, lag_seconds(status));
    total.failed += state.failed;
    total.stalled += stalled ? 1 : 0;
  }
  for (auto& [name, lane] : lanes) {
    const Gauges& gauges = lane.gauges.try_emplace(group, name, group).first->second;
    gauges.changes.set(totals[name].changes);
    gauges.seconds.set(totals[name].seconds);
    gauges.failed.set(totals[name].failed);
    gauges.stalled.set(totals[name].stalled);
    start_rounds(lane);
  }
  if (!lanes.empty() && !std::exchange(expiring, true) && gate.enter()) {
    spawn_quiet(runtime.io(0), expire(Gate::Pass(gate)));
  }
  if (advancing == 0) co_return jobs::Outcome{};
  co_return jobs::Outcome{jobs::Outcome::Kind::worked, fmt::format("backlogs to deliver: {}", advancing)};
}

void Pusher::State::set_targets(const TargetsByName& all) {
  targets_loaded = SteadyClock::now();
  for (const auto& named : all) lanes.try_emplace(named.first, named.first);
  for (auto& [name, lane] : lanes) {
    const auto found = all.find(name);
    if (lane.destination && found != all.end() && lane.destination->target() == found->second) continue;
    if (lane.destination) std::exchange(lane.destination, nullptr)->close();
    if (found == all.end()) continue;
    lane.destination = std::make_shared<Destination>(runtime.io(0).get_executor(), found->second, kStallTimeout);
    for (auto& [bucket, backlog] : lane.backlogs) {
      backlog.due.reset();
      backlog.memory.checked_revision = metadata::kAbsent;
      backlog.memory.retry_due = {};
    }
  }
}

void Pusher::State::start_rounds(Lane& lane) {
  const auto due = [](const auto& each) { return each.second.due.value_or(Time::max()); };
  while (lane.destination && lane.running < kRoundsPerTarget) {
    const auto next = std::ranges::min_element(lane.backlogs, {}, due);
    if (next == lane.backlogs.end() || due(*next) > SteadyClock::now() || !gate.enter()) return;
    next->second.due.reset();
    next->second.running = true;
    ++lane.running;
    spawn_quiet(runtime.io(0), run(Gate::Pass(gate), lane, next->first));
  }
}

asio::awaitable<void> Pusher::State::run([[maybe_unused]] Gate::Pass pass, Lane& lane, BucketId bucket) {
  // spawn_quiet may run this inside start_rounds.
  co_await asio::post(runtime.io(0), asio::use_awaitable);
  Backlog& backlog = lane.backlogs.at(bucket);
  const std::shared_ptr<Destination> destination = lane.destination;
  const auto stopping = [&] {
    return lane.destination != destination || SteadyClock::now() - backlog.polled > kPollTimeout;
  };
  Result<bool> more = false;
  try {
    if (destination && !stopping()) {
      const Link link{runtime, store, bucket, *destination, lane.sent_bytes, lane.sent_versions, stopping};
      more = co_await run_round(link, lane.name, backlog.memory);
    }
  } catch (const std::exception& thrown) {
    more = error(Errc::internal, thrown.what());
  }
  --lane.running;
  backlog.running = false;
  if (more) backlog.errors = 0;
  if (more.value_or(false)) backlog.due = SteadyClock::now();
  if (!more && more.code() != Errc::revision_mismatch && more.code() != Errc::cancelled) {
    lane.errors.add();
    backlog.due = SteadyClock::now() + std::min(kRetryMin * (1 << std::min(backlog.errors++, 16U)), kRetryMax);
  }
  start_rounds(lane);
}

asio::awaitable<void> Pusher::State::expire([[maybe_unused]] Gate::Pass pass) {
  while (!gate.closed() && !lanes.empty()) {
    boost::system::error_code ignored;
    expiry.expires_after(std::chrono::seconds(1));
    co_await expiry.async_wait(asio::redirect_error(asio::use_awaitable, ignored));
    const Time oldest = SteadyClock::now() - kPollTimeout;
    std::erase_if(polled, [oldest](const auto& group) { return group.second < oldest; });
    for (auto& [name, lane] : lanes) {
      std::erase_if(lane.gauges, [this](const auto& group) { return !polled.contains(group.first); });
      std::erase_if(lane.backlogs,
                    [oldest](const auto& each) { return !each.second.running && each.second.polled < oldest; });
    }
    std::erase_if(lanes, [this](const auto& named) {
      return named.second.backlogs.empty() && (!named.second.destination || polled.empty());
    });
  }
  expiring = false;
}

asio::awaitable<void> Pusher::State::stop() {
  set_targets({});
  expiry.cancel();
  co_await gate.close();
  lanes.clear();
}

Pusher::Pusher(Runtime& runtime, objects::Store& store) : state_(std::make_unique<State>(runtime, store)) {}

Pusher::~Pusher() = default;

void Pusher::start(jobs::Runner& runner) {
  // Cursors move by compare-and-swap, so the job needs no fence.
  runner.add({.name = "bucket-replication",
              .scope = jobs::Scope::group_leader,
              .interval = kIdleInterval,
              .step = [this](jobs::Run& run) { return state_->poll(run.group()); },
              .interval_min = kBusyInterval,
              .retry_max = std::chrono::seconds(2),
              .fenced = false});
}

void Pusher::stop() { wait_on(state_->runtime.io(0), state_->stop()); }

Targets& Pusher::targets() { return state_->targets; }

}  // namespace firn::push
