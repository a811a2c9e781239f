#pragma once

#include <fmt/format.h>

#include <algorithm>
#include <boost/asio/post.hpp>
#include <boost/asio/redirect_error.hpp>
#include <boost/asio/steady_timer.hpp>
#include <boost/asio/use_awaitable.hpp>
#include <chrono>
#include <exception>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "firn/base/gate.h"
#include "firn/base/log.h"
#include "firn/base/retry.h"
#include "firn/base/wait_on.h"
#include "firn/jobs/job.h"
#include "firn/metadata/consumers.h"
#include "firn/metadata/registry.h"

namespace firn::changelog {

/// The arguments of a round, which delivers a bounded part of one bucket's changes to one target.
struct RoundRequest {
  std::string target;
  BucketId bucket;
  bool after_failure = false;
  bool target_changed = false;     ///< Since the bucket's previous round began.
  std::function<bool()> stopping;  ///< The connection was closed, or polls no longer list the bucket.
};

/// The undelivered changes of one target in one metadata group.
struct TargetLag {
  std::uint64_t changes = 0, seconds = 0;
  std::vector<const metadata::Consumer*> consumers;
  bool has_target = false;
};

/// Polls for consumers with a backlog, and runs rounds that deliver it to the targets of a registry. Each target has
/// its own slots and connection, so a target that hangs delays no other. The rounds of a consumer never overlap.
///
/// `Delivery` provides:
/// - `kRegistry`, and `kPrefix`, which precedes the target's name in the name of a consumer.
/// - `kPollTimeout`. A bucket or group that no poll has listed for so long has no work, or has another leader.
/// - The types `Target`, `Connection` with `close()`, `Counters(target)`, `Gauges(target, group)` with
///   `set(TargetLag)`, and `Memory`, which is kept between the rounds of a consumer.
/// - `connect(executor, target)`, which returns a smart pointer to a Connection.
/// - `Task<bool> deliver(request, connection, counters, memory)`, which returns whether more can be done at once. The
///   connection is null if the target does not exist.
/// - `note_failure(counters, code)`, which returns whether to back off. Otherwise the next poll repeats the round.
/// - `is_advancing(status, after_failure)`. Polls are frequent while it is true for any consumer.
///
/// Threads: the one of `context`.
/// Memory: a few rounds for each target, and a `Memory` for each bucket with a backlog.
template <class Delivery>
class Dispatcher {
 public:
  static constexpr std::size_t kRoundsPerTarget = 4;

  Dispatcher(boost::asio::io_context& context, metadata::Client& client, Delivery delivery)
      : context_(context),
        client_(client),
        delivery_(std::move(delivery)),
        gate_(context.get_executor()),
        expiry_(context) {}

  /// A former leader can only cause duplicates, because cursors move by compare-and-swap. So the job needs no fence.
  jobs::Job job(std::string name) {
    return {.name = std::move(name),
            .scope = jobs::Scope::group_leader,
            .interval = kIdleInterval,
            .step = [this](jobs::Run& run) { return poll(run.group()); },
            .interval_min = kBusyInterval,
            .retry_max = std::chrono::seconds(2),
            .fenced = false};
  }

  /// Finds the backlogs of a group, updates its gauges and starts rounds. Does not wait for them.
  Task<jobs::Outcome> poll(metadata::GroupId group) {
    const BucketId scope = metadata::group_scope(group);
    CO_TRY_LET(const auto consumers, co_await metadata::list_consumers(client_, scope, Delivery::kPrefix, true));
    const std::uint64_t changes = client_.generation(metadata::Watched::anything);
    if (!consumers.empty() || changes == 0 || changes != targets_loaded_) {
      CO_TRY_LET(const auto targets, co_await Delivery::kRegistry.template read_all<Target>(client_));
      if (!gate_.closed()) set_targets(targets);
      targets_loaded_ = changes;
    }
    if (gate_.closed()) co_return jobs::Outcome{};
    const std::size_t advancing = schedule(group, consumers);
    if (!lanes_.empty() && !std::exchange(expiring_, true) && gate_.enter()) {
      spawn_quiet(context_, expire(Gate::Pass(gate_)));
    }
    // The gauges of a target expire without polls.
    if (consumers.empty()) co_return jobs::Outcome{.quiet = lanes_.empty() ? jobs::kQuiet : Delivery::kPollTimeout / 2};
    if (advancing == 0) co_return jobs::Outcome{};
    co_return jobs::Outcome{jobs::Outcome::Kind::worked, fmt::format("backlogs to deliver: {}", advancing)};
  }

  /// Aborts the rounds, and waits for them.
  boost::asio::awaitable<void> stop() {
    set_targets({});
    expiry_.cancel();
    co_await gate_.close();
    lanes_.clear();
  }

 private:
  using SteadyClock = std::chrono::steady_clock;
  using Time = SteadyClock::time_point;
  using Target = typename Delivery::Target;

  /// A change waits at most this long for the next poll, in a busy group and in an idle one.
  static constexpr std::chrono::milliseconds kBusyInterval{50}, kIdleInterval{500};
  static constexpr Backoff kRoundBackoff{std::chrono::milliseconds(250), std::chrono::seconds(16)};

  struct Backlog {
    Time polled;
    std::optional<Time> due;  ///< Unset while it runs or waits for a poll. The earliest is served first.
    bool running = false, target_changed = false;
    unsigned failures = 0;
    typename Delivery::Memory memory;
  };

  /// The state of one target.
  struct Lane {
    explicit Lane(const std::string& given) : name(given), counters(given) {}
    const std::string name;
    typename Delivery::Counters counters;
    std::optional<Target> target;
    std::shared_ptr<typename Delivery::Connection> connection;  ///< Rounds keep it while the target is replaced.
    std::map<BucketId, Backlog> backlogs;
    std::map<metadata::GroupId, typename Delivery::Gauges> gauges;
    std::size_t running = 0;
  };

  void set_targets(const std::map<std::string, Target>& targets) {
    for (const auto& named : targets) lanes_.try_emplace(named.first, named.first);
    for (auto& [name, lane] : lanes_) {
      std::optional<Target> target;
      if (targets.contains(name)) target = targets.at(name);
      if (lane.target == target) continue;
      lane.target = std::move(target);
      if (lane.connection) std::exchange(lane.connection, nullptr)->close();
      for (auto& [bucket, backlog] : lane.backlogs) {
        backlog.due.reset();
        backlog.target_changed = true;
      }
    }
  }

  /// Returns the number of consumers that are advancing.
  std::size_t schedule(metadata::GroupId group, const std::vector<metadata::ConsumerStatus>& consumers) {
    const Time now = polled_[group] = SteadyClock::now();
    std::map<std::string, TargetLag> lags;
    std::size_t advancing = 0;
    for (const metadata::ConsumerStatus& status : consumers) {
      const std::string name = status.consumer.name.substr(Delivery::kPrefix.size());
      Lane& lane = lanes_.try_emplace(name, name).first->second;
      Backlog& backlog = lane.backlogs[status.consumer.bucket];
      backlog.polled = now;
      if (!backlog.running && !backlog.due) backlog.due = now;
      if (lane.target && delivery_.is_advancing(status, backlog.failures > 0)) ++advancing;
      TargetLag& lag = lags[name];
      lag.changes += lag_changes(status);
      lag.seconds = std::max(lag.seconds, lag_seconds(status));
      lag.consumers.push_back(&status.consumer);
    }
    for (auto& [name, lane] : lanes_) {
      lags[name].has_target = lane.target.has_value();
      lane.gauges.try_emplace(group, name, group).first->second.set(lags[name]);
      start_rounds(lane);
    }
    return advancing;
  }

  void start_rounds(Lane& lane) {
    const auto due = [](const auto& each) { return each.second.due.value_or(Time::max()); };
    while (lane.running < kRoundsPerTarget) {
      const auto next = std::ranges::min_element(lane.backlogs, {}, due);
      if (next == lane.backlogs.end() || due(*next) > SteadyClock::now() || !gate_.enter()) return;
      next->second.due.reset();
      next->second.running = true;
      ++lane.running;
      spawn_quiet(context_, run_round(Gate::Pass(gate_), lane, next->first));
    }
  }

  Task<bool> deliver(Lane& lane, BucketId bucket, Backlog& backlog) {
    const auto is_stale = [&backlog] { return SteadyClock::now() - backlog.polled > Delivery::kPollTimeout; };
    if (gate_.closed() || is_stale()) co_return false;
    if (lane.target && !lane.connection) lane.connection = delivery_.connect(context_.get_executor(), *lane.target);
    const auto connection = lane.connection;
    const RoundRequest request{.target = lane.name,
                               .bucket = bucket,
                               .after_failure = backlog.failures > 0,
                               .target_changed = std::exchange(backlog.target_changed, false),
                               .stopping = [&] { return lane.connection != connection || is_stale(); }};
    co_return co_await delivery_.deliver(request, connection.get(), lane.counters, backlog.memory);
  }

  boost::asio::awaitable<void> run_round([[maybe_unused]] Gate::Pass pass, Lane& lane, BucketId bucket) {
    // spawn_quiet may run this inside start_rounds.
    co_await boost::asio::post(context_, boost::asio::use_awaitable);
    Backlog& backlog = lane.backlogs.at(bucket);
    Result<bool> more = false;
    try {
      more = co_await deliver(lane, bucket, backlog);
    } catch (const std::exception& thrown) {
      more = error(Errc::internal, thrown.what());
    }
    --lane.running;
    backlog.running = false;
    if (more) {
      backlog.failures = 0;
      if (*more) backlog.due = SteadyClock::now();
    } else if (const Errc code = more.error().code; delivery_.note_failure(lane.counters, code)) {
      const bool unexpected = code == Errc::internal || code == Errc::corrupt || code == Errc::unsupported_version;
      log::at(unexpected && backlog.failures == 0 ? log::Level::error : log::Level::debug,
              "delivery to {} {} failed: {} {}", Delivery::kRegistry.noun, lane.name, to_string(code),
              more.error().detail);
      backlog.due = SteadyClock::now() + kRoundBackoff.after(++backlog.failures);
    }
    start_rounds(lane);
  }

  boost::asio::awaitable<void> expire([[maybe_unused]] Gate::Pass pass) {
    while (!gate_.closed() && !lanes_.empty()) {
      boost::system::error_code ignored;
      expiry_.expires_after(std::chrono::seconds(1));
      co_await expiry_.async_wait(boost::asio::redirect_error(boost::asio::use_awaitable, ignored));
      const Time oldest = SteadyClock::now() - Delivery::kPollTimeout;
      std::erase_if(polled_, [oldest](const auto& group) { return group.second < oldest; });
      for (auto& [name, lane] : lanes_) {
        std::erase_if(lane.gauges, [this](const auto& group) { return !polled_.contains(group.first); });
        std::erase_if(lane.backlogs,
                      [oldest](const auto& each) { return !each.second.running && each.second.polled < oldest; });
      }
      std::erase_if(lanes_, [this](const auto& named) {
        return named.second.backlogs.empty() && (!named.second.target || polled_.empty());
      });
      if (polled_.empty()) targets_loaded_ = 0;
    }
    expiring_ = false;
  }

  boost::asio::io_context& context_;
  metadata::Client& client_;
  Delivery delivery_;
  Gate gate_;
  boost::asio::steady_timer expiry_;
  bool expiring_ = false;
  std::map<std::string, Lane> lanes_;
  std::map<metadata::GroupId, Time> polled_;
  std::uint64_t targets_loaded_ = 0;  ///< The generation of the metadata at that time.
};

}  // namespace firn::changelog
