#include "firn/node/planned_stop.h"

#include <fmt/format.h>

#include <algorithm>
#include <set>
#include <utility>

#include "firn/base/log.h"
#include "firn/base/retry.h"
#include "firn/base/sleep.h"
#include "firn/base/spelled.h"
#include "firn/cluster/recovery/state.h"
#include "firn/node/cluster.h"
#include "firn/placement/map_lookup.h"

namespace firn::server {
namespace {

using Steady = std::chrono::steady_clock;

constexpr std::size_t kStopCheckPageExtents = 1'000;
constexpr std::chrono::milliseconds kTurnPause{200};
constexpr int kTurnJitterMs = 600;
/// Longer than an election. After it, the cluster is down whether this node stays or not.
constexpr std::chrono::seconds kTurnLeaderlessMax{8};
/// Longer than a heartbeat's timeout, so that one missed response does not end the turns.
constexpr std::chrono::seconds kWholeStopWait{3};
constexpr std::chrono::seconds kTurnLogPause{10};
/// The HAProxy settings of docs/operations/proxies.md mark an unready node down within 2.5 s.
constexpr std::chrono::milliseconds kLoadBalancerPause{3'000};

struct StopQuestion {
  NodeSet candidates;
  bool waits_for_repair = false;
  bool ignores_full_drives = false;
  Steady::time_point deadline = Steady::time_point::max();
};

std::set<DriveIndex> reported_full_drives(const Cluster& cluster, Heartbeats heartbeats) {
  heartbeats.emplace(cluster.own(), cluster.heartbeats().hello(cluster.own()));
  std::set<DriveIndex> full;
  for (const auto& [node, heartbeat] : heartbeats) {
    if (!heartbeat) continue;
    for (const Hello::Drive& drive : heartbeat->drives) {
      if (drive.condition.full) full.insert(drive.index);
    }
  }
  return full;
}

/// The heartbeats, `map` and the repair queue must be read in this order. A node serves only after its replaced drives
/// are marked out, and they are marked in only after their shards are in the queue.
Task<StopVerdict> apply_stop_rules(const NodeServices& node, const Heartbeats& heartbeats,
                                   const metadata::MapRecord& map, const StopQuestion& question) {
  StopCheck::State state{map, node.metadata.applied_feature_level(), {}, nodes_down(heartbeats)};
  if (!question.ignores_full_drives) state.full = reported_full_drives(*node.cluster, heartbeats);
  for (const auto* const group : node.metadata_node.groups()) {
    state.groups.push_back(group->members());
    for (const auto& member : state.groups.back()) {
      const bool is_retired = member.node != node.cluster->own() && !heartbeats.contains(member.node);
      if (is_retired) state.down.insert(member.node);
    }
  }
  const StopCheck check(std::move(state), question.candidates);
  for (const metadata::SetRecord& set : map.sets) {
    StopVerdict reads = check.check_reads(set.id, 0);
    if (reads.is_allowed()) continue;
    CO_TRY_LET(const auto extents, co_await node.metadata.list_extents(set.id, {}, 1));
    if (!extents.empty()) co_return reads;
  }
  if (StopVerdict quorum = check.check_quorum(); !quorum.is_allowed()) co_return quorum;
  for (ExtentId after;;) {
    if (node.state.closing() || Steady::now() > question.deadline) co_return Errc::cancelled;
    CO_TRY_LET(const auto page, co_await node.metadata.list_degraded(after, kStopCheckPageExtents));
    for (const metadata::DegradedExtent& extent : page) {
      if (question.waits_for_repair) {
        if (StopVerdict repair = check.check_repair(extent.set, extent.missing); !repair.is_allowed()) co_return repair;
      }
      if (StopVerdict reads = check.check_reads(extent.set, extent.missing); !reads.is_allowed()) co_return reads;
    }
    if (page.size() < kStopCheckPageExtents) co_return StopVerdict::allow();
    after = page.back().extent;
  }
}

Task<StopVerdict> ask_about(const NodeServices& node, const Heartbeats& heartbeats, StopQuestion question) {
  CO_TRY_LET(const metadata::MapRecord map, co_await node.metadata.cluster_map());
  co_return co_await apply_stop_rules(node, heartbeats, map, question);
}

/// One attempt. A node first claims the turn in its heartbeat, and then checks again. If two nodes do so at once, at
/// least one sees the other's claim.
///
/// `others_stayed` is the last time at which another node was seen to stay.
Task<StopVerdict> claim_turn(const NodeServices& node, Steady::time_point deadline, Steady::time_point& others_stayed) {
  while (true) {
    const Heartbeats heartbeats = co_await node.cluster->heartbeats().ask_all();
    if (!all_others_stop(heartbeats)) others_stayed = Steady::now();
    if (Steady::now() > others_stayed + kWholeStopWait) {
      log::info("stopping at once: no other node stays");
      co_return StopVerdict::allow();
    }
    for (const auto& [peer, heartbeat] : heartbeats) {
      if (heartbeat && is_stopping(heartbeat->state)) {
        co_return StopVerdict::deny(fmt::format("node {} is stopping", peer.value));
      }
    }
    const StopQuestion question{.candidates = NodeSet{node.cluster->own()}, .deadline = deadline};
    CO_TRY_LET(StopVerdict verdict, co_await ask_about(node, heartbeats, question));
    if (!verdict.is_allowed() || node.state.enter(StopPhase::closing) == StopPhase::closing) co_return verdict;
  }
}

}  // namespace

Task<StopVerdict> judge_stop(const NodeServices& node, const Heartbeats& heartbeats, NodeId candidate,
                             bool adds_nodes) {
  return ask_about(node, heartbeats, {.candidates = NodeSet{candidate}, .ignores_full_drives = adds_nodes});
}

Task<StopVerdict> judge_rollout(const NodeServices& node, const Heartbeats& heartbeats) {
  CO_TRY_LET(const metadata::MapRecord map, co_await node.metadata.cluster_map());
  for (const auto& [index, drive] : node.drives.local()) {
    const metadata::DriveRecord* const record = find_drive(map, index);
    if (record != nullptr && record->out && record->uuid == drive->identity().drive && !drive->fenced()) {
      co_return StopVerdict::deny(spelled(index) + " is not marked in yet");
    }
  }
  CO_TRY_LET(const Reconciliation reconciliation, co_await load_reconciliation(node.metadata, map));
  if (reconciliation != Reconciliation::done) {
    co_return StopVerdict::deny("the recovered metadata is not reconciled yet");
  }
  StopQuestion question{.waits_for_repair = true};
  for (const NodeId each : node.cluster->roster().nodes()) question.candidates.insert(each);
  co_return co_await apply_stop_rules(node, heartbeats, map, question);
}

boost::asio::awaitable<void> await_turn(const NodeServices& node, std::chrono::seconds limit) {
  StopState& state = node.cluster->stops();
  const auto deadline = Steady::now() + limit;
  const auto has_leader = [](const metadata::Node* group) { return group->leader().value != 0; };
  // Otherwise a load balancer can miss a quick restart, and send requests to the node while it starts.
  co_await async_sleep(std::min(kLoadBalancerPause, std::chrono::milliseconds(limit) / 2));
  std::string logged;
  for (auto led = Steady::now(), next_log = led, others_stayed = led;
       !node.cluster->roster().retired(node.cluster->own());) {
    const auto begun = Steady::now();
    if (std::ranges::all_of(node.metadata_node.groups(), has_leader)) {
      led = begun;
      const Result<StopVerdict> verdict = co_await claim_turn(node, deadline, others_stayed);
      if (verdict && verdict->is_allowed()) break;
      node.state.enter(StopPhase::awaiting_turn);
      if (verdict.code() != Errc::cancelled)
        state.why_waiting = verdict ? verdict->reason() : "the metadata cannot be read";
    } else if (begun > led + kTurnLeaderlessMax) {
      log::warn("stopping without a turn: the metadata has no leader");
      break;
    }
    if (Steady::now() >= deadline) {
      log::warn("stopping without a turn, because --stop-wait has passed: {}", state.why_waiting);
      break;
    }
    if (state.why_waiting != logged && Steady::now() >= next_log) {
      logged = state.why_waiting;
      next_log = Steady::now() + kTurnLogPause;
      log::info("waiting to stop: {}", logged);
    }
    const auto pause = kTurnPause + random_backoff(kTurnJitterMs) + (Steady::now() - begun);
    co_await async_sleep_until(std::min(deadline, Steady::now() + pause));
  }
  node.state.enter(StopPhase::closing);
  state.why_waiting.clear();
}

}  // namespace firn::server
