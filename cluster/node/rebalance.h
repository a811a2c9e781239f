#pragma once

#include "firn/cluster/rebalance/mover.h"
#include "firn/node/services.h"

namespace firn::server {

class BackgroundJobs;
class Reconciler;

Mover::Parts mover_parts(const NodeServices& node);
Mover::Options mover_options(const NodeOptions& options);

/// The rebalance of a single machine: spreads the temporary sets of a drive outage over all drives once they are back.
/// In a cluster, the Controller does that. Returns when the node closes. On io thread 0.
boost::asio::awaitable<void> rebalance_machine(const NodeServices& node, BackgroundJobs& jobs,
                                               const Reconciler& reconciler);

}  // namespace firn::server
