#include "rollout_gate.h"

#include <algorithm>
#include <boost/asio/redirect_error.hpp>
#include <boost/asio/use_awaitable.hpp>
#include <utility>
#include <vector>

#include "firn/base/log.h"
#include "firn/base/wait_on.h"
#include "firn/node/cluster.h"
#include "firn/node/planned_stop.h"
#include "health/monitor.h"
#include "route.h"

namespace firn::server {
namespace {

constexpr std::chrono::seconds kUnsettledPause{1}, kSettledPause{5}, kHoldLogPause{10};
/// A review can read a long repair queue. The pause after it is this many times as long.
constexpr int kPausePerReview = 4;

/// The critical problems that a node's own settings or volumes can cause, and that fail requests through it.
constexpr health::Code kHoldingCodes[]{"key_unusable", "tier_unavailable", "metadata_full"};

bool is_shared(const HealthProblem& problem, const Heartbeats& heartbeats) {
  return std::ranges::any_of(heartbeats, [&](const auto& peer) {
    const Result<Hello>& heartbeat = peer.second;
    return heartbeat && heartbeat->report &&
           std::ranges::count(heartbeat->report->problems, problem.code, &HealthProblem::code) > 0;
  });
}

}  // namespace

RolloutGate::RolloutGate(Node& node, health::Monitor& monitor)
    : node_(node), monitor_(monitor), gate_(node.runtime().io(0).get_executor()), pause_(node.runtime().io(0)) {}

void RolloutGate::start() { spawn_quiet(node_.runtime().io(0), run()); }

boost::asio::awaitable<void> RolloutGate::close() {
  pause_.cancel();
  co_await gate_.close();
}

boost::asio::awaitable<void> RolloutGate::run() {
  if (!gate_.enter()) co_return;
  const Gate::Pass pass(gate_);
  co_await monitor_.await_checks(monitor_.refresh());
  while (!node_.state().closing() && !node_.state().departing()) {
    const auto begun = std::chrono::steady_clock::now();
    co_await review();
    if (node_.state().closing()) break;
    const auto pause = node_.cluster()->stops().unsettled ? kUnsettledPause : kSettledPause;
    pause_.expires_after(pause + kPausePerReview * (std::chrono::steady_clock::now() - begun));
    boost::system::error_code ignored;
    co_await pause_.async_wait(boost::asio::redirect_error(boost::asio::use_awaitable, ignored));
  }
  node_.cluster()->stops().why_unsettled.clear();
}

boost::asio::awaitable<void> RolloutGate::review() {
  std::vector<HealthProblem> problems;
  for (const health::Code code : kHoldingCodes) {
    if (auto problem = monitor_.find_own(code)) problems.push_back(*std::move(problem));
  }
  if (was_settled_ && problems.empty()) co_return publish(StopVerdict::allow(), false);

  const Heartbeats heartbeats = co_await node_.cluster()->heartbeats().ask_all(!problems.empty());
  std::erase_if(problems, [&](const HealthProblem& problem) { return is_shared(problem, heartbeats); });
  const StopVerdict verdict = co_await judge(problems, heartbeats);
  publish(verdict, !verdict.is_allowed() && may_hold_rollout(node_.cluster()->own(), heartbeats));
}

boost::asio::awaitable<StopVerdict> RolloutGate::judge(const std::vector<HealthProblem>& problems,
                                                       const Heartbeats& heartbeats) {
  if (!problems.empty()) co_return StopVerdict::deny("no other node has its problem " + problems.front().code);
  if (was_settled_) co_return StopVerdict::allow();
  const Result<StopVerdict> verdict = co_await judge_rollout(node_.services(), heartbeats);
  if (!verdict) co_return StopVerdict::deny("the metadata cannot be read: " + describe_failure(verdict.error()));
  was_settled_ = verdict->is_allowed();
  co_return *verdict;
}

void RolloutGate::publish(const StopVerdict& verdict, bool holds) {
  StopState& state = node_.cluster()->stops();
  state.unsettled = !verdict.is_allowed();
  state.holds_rollout = holds;
  state.why_unsettled = verdict.reason();
  const std::string shown = holds && state.is_probed ? state.why_unsettled : "";
  const auto now = std::chrono::steady_clock::now();
  if (shown == logged_ || (!shown.empty() && now < next_log_) || node_.state().closing()) return;
  logged_ = shown;
  next_log_ = now + kHoldLogPause;
  log::info("{}", shown.empty() ? "no longer holding the rollout" : "holding the rollout: " + shown);
}

}  // namespace firn::server
