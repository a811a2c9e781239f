#pragma once

#include <chrono>

#include "firn/cluster/health/stop_rules.h"
#include "firn/node/services.h"

/// Applies the rules of stop_rules.h to the running cluster. Each node decides for itself, so the leader may run an
/// earlier release.
///
/// Threads: io thread 0. A call may read the whole repair queue.
namespace firn::server {

/// Whether the cluster can do without `candidate` now. Full drives are no reason against a change that `adds_nodes`,
/// which is their remedy.
Task<StopVerdict> judge_stop(const NodeServices& node, const Heartbeats& heartbeats, NodeId candidate, bool adds_nodes);

/// Allows a rollout's next stop if this node's drives are in, any serving node may stop, and repair has nothing that it
/// can rebuild.
Task<StopVerdict> judge_rollout(const NodeServices& node, const Heartbeats& heartbeats);

/// Returns when this departing node may stop and no other is stopping, when waiting is useless, or after `limit`.
boost::asio::awaitable<void> await_turn(const NodeServices& node, std::chrono::seconds limit);

}  // namespace firn::server
