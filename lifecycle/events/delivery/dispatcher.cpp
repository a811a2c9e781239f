#include "dispatcher.h"

#include <algorithm>
#include <boost/asio/post.hpp>
#include <boost/asio/redirect_error.hpp>
#include <boost/asio/use_awaitable.hpp>
#include <exception>
#include <utility>

#include "firn/base/log.h"
#include "firn/base/wait_on.h"
#include "firn/metadata/entry_value.h"
#include "firn/metadata/sealed_entries.h"
#include "round.h"
#include "stream.h"

namespace firn::events {
namespace {

namespace asio = boost::asio;
using SteadyClock = std::chrono::steady_clock;

constexpr std::size_t kRoundsPerTarget = 4;
/// The pause after a failed round doubles from the first value to the second.
constexpr std::chrono::milliseconds kRetryMin{250}, kRetryMax{16'000};
/// Without a poll for this long, this node is no longer the group's leader, or cannot read the metadata.
constexpr std::chrono::seconds kPollTimeout{5};
/// Without a backlog the targets matter only for metrics and for closing connections.
constexpr std::chrono::seconds kIdleTargetsInterval{5};

}  // namespace

Dispatcher::Dispatcher(asio::io_context& context, metadata::Client& metadata, std::string region)
    : context_(context),
      metadata_(metadata),
      region_(std::move(region)),
      gate_(context.get_executor()),
      expiry_(context) {}

Task<std::size_t> Dispatcher::poll(metadata::GroupId group) {
  CO_TRY_LET(const auto streams, co_await list_streams(metadata_, group, true));
  const Time begun = SteadyClock::now();
  if (!streams.empty() || begun - targets_loaded_ > kIdleTargetsInterval) CO_TRY(co_await load_targets());
  if (gate_.closed()) co_return std::size_t{0};

  const Time now = polled_[group] = SteadyClock::now();
  const UnixMs now_ms = system_clock_source().now_unix_ms();
  std::map<std::string, std::pair<std::uint64_t, std::uint64_t>> lags;
  std::size_t healthy = 0;
  for (const metadata::ConsumerStatus& status : streams) {
    const std::string name = target_of(status.consumer);
    Lane& lane = lanes_.try_emplace(name, name).first->second;
    Backlog& backlog = lane.backlogs.try_emplace(status.consumer.bucket, Backlog{.due = now}).first->second;
    backlog.polled = now;
    healthy += backlog.failures == 0 ? 1 : 0;
    auto& [changes, seconds] = lags[name];
    changes += lag_changes(status);
    seconds = std::max(seconds, lag_seconds(status, now_ms));
  }
  for (auto& named : lanes_) {
    auto& [name, lane] = named;
    const LagGauges& gauges = lane.lag.try_emplace(group, name, group).first->second;
    gauges.changes.set(lags[name].first);
    gauges.seconds.set(lags[name].second);
    start_rounds(named);
  }
  if (!lanes_.empty() && !std::exchange(expiring_, true) && gate_.enter()) {
    spawn_quiet(context_, expire(Gate::Pass(gate_)));
  }
  co_return healthy;
}

Task<> Dispatcher::load_targets() {
  const metadata::ListEntries query{.scope = metadata::kClusterScope, .kind = std::string(kTargetKind)};
  CO_TRY_LET(const auto page, co_await metadata::read_sealed(metadata_, query));
  if (gate_.closed()) co_return Unit{};
  targets_loaded_ = SteadyClock::now();
  for (auto& [name, lane] : lanes_) {
    if (std::ranges::find(page.rows, name, &metadata::Entry::key) == page.rows.end()) set_target(lane, std::nullopt);
  }
  for (const metadata::Entry& entry : page.rows) {
    CO_TRY_LET(Target target, metadata::decode_value<Target>(entry.value));
    set_target(lanes_.try_emplace(entry.key, entry.key).first->second, std::move(target));
  }
  co_return Unit{};
}

void Dispatcher::set_target(Lane& lane, std::optional<Target> target) {
  if (lane.target == target) return;
  lane.target = std::move(target);
  if (lane.sender) std::exchange(lane.sender, nullptr)->close();
  for (auto& [bucket, backlog] : lane.backlogs) backlog.due = {};
}

void Dispatcher::start_rounds(Lanes::value_type& named) {
  Lane& lane = named.second;
  while (lane.running < kRoundsPerTarget) {
    const auto next = std::ranges::min_element(
        lane.backlogs, {}, [](const auto& each) { return each.second.running ? Time::max() : each.second.due; });
    if (next == lane.backlogs.end() || next->second.running || next->second.due > SteadyClock::now()) return;
    if (!gate_.enter()) return;
    next->second.running = true;
    ++lane.running;
    spawn_quiet(context_, run_round(Gate::Pass(gate_), named, next->first));
  }
}

asio::awaitable<void> Dispatcher::run_round([[maybe_unused]] Gate::Pass pass, Lanes::value_type& named,
                                            BucketId bucket) {
  // spawn_quiet may run this inside start_rounds.
  co_await asio::post(context_, asio::use_awaitable);
  Lane& lane = named.second;
  Backlog& backlog = lane.backlogs.at(bucket);
  Result<bool> more = Errc::cancelled;
  try {
    if (lane.target && !lane.sender) lane.sender = make_sender(context_.get_executor(), *lane.target);
    const std::shared_ptr<Sender> sender = lane.sender;
    const Round round{metadata_, bucket, named.first, sender.get(), lane.counters, region_, backlog.failures > 0};
    if (!gate_.closed()) more = co_await deliver_round(round);
  } catch (const std::exception& thrown) {
    more = error(Errc::internal, thrown.what());
  }
  --lane.running;
  backlog.running = false;
  backlog.due = SteadyClock::now();
  if (more) {
    backlog.failures = 0;
  } else {
    const Errc code = more.error().code;
    const bool unexpected = code == Errc::internal || code == Errc::corrupt || code == Errc::unsupported_version;
    log::at(unexpected && backlog.failures == 0 ? log::Level::error : log::Level::debug,
            "delivery to event target {} failed: {} {}", named.first, to_string(code), more.error().detail);
    backlog.due += std::min(kRetryMin * (1 << std::min(backlog.failures++, 16U)), kRetryMax);
  }
  if (!more.value_or(true) || SteadyClock::now() - backlog.polled > kPollTimeout) lane.backlogs.erase(bucket);
  start_rounds(named);
}

asio::awaitable<void> Dispatcher::expire([[maybe_unused]] Gate::Pass pass) {
  while (!gate_.closed() && !lanes_.empty()) {
    boost::system::error_code ignored;
    expiry_.expires_after(std::chrono::seconds(1));
    co_await expiry_.async_wait(asio::redirect_error(asio::use_awaitable, ignored));
    const Time oldest = SteadyClock::now() - kPollTimeout;
    std::erase_if(polled_, [oldest](const auto& group) { return group.second < oldest; });
    for (auto& [name, lane] : lanes_) {
      std::erase_if(lane.lag, [this](const auto& group) { return !polled_.contains(group.first); });
      std::erase_if(lane.backlogs,
                    [oldest](const auto& each) { return !each.second.running && each.second.polled < oldest; });
    }
    std::erase_if(lanes_, [this](const auto& named) {
      return named.second.backlogs.empty() && (!named.second.target || polled_.empty());
    });
  }
  expiring_ = false;
}

asio::awaitable<void> Dispatcher::stop() {
  for (auto& [name, lane] : lanes_) set_target(lane, std::nullopt);
  expiry_.cancel();
  co_await gate_.close();
  lanes_.clear();
}

}  // namespace firn::events
