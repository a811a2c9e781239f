#pragma once

#include <chrono>
#include <string>

#include "firn/cluster/health/stop_rules.h"
#include "firn/node/services.h"

/// Applies the rules of stop_rules.h to the running cluster. Each node decides for itself, so the leader may run an
/// earlier release.
///
/// Threads: io thread 0. A call may read the whole repair queue.
namespace firn::server {

/// Why the cluster cannot do without `candidate` now. Empty if it can. Full drives are no reason against a change
/// that `adds_nodes`, which is their remedy.
Task<std::string> why_needed(const NodeServices& node, const Heartbeats& heartbeats, NodeId candidate, bool adds_nodes);

/// Empty if this node's drives are in, any serving node may stop, and repair has nothing that it can rebuild.
Task<std::string> why_unsettled(const NodeServices& node, const Heartbeats& heartbeats);

/// Returns when this departing node may stop and no other is stopping, when waiting is useless, or after `limit`.
boost::asio::awaitable<void> await_turn(const NodeServices& node, std::chrono::seconds limit);

}  // namespace firn::server
