#pragma once

#include <boost/asio/awaitable.hpp>

#include "firn/gateway/server.h"

namespace firn::server {

class Node;

/// Evaluates /minio/health/cluster and /minio/health/cluster/read; docs/operations/monitoring.md has the rules.
///
/// Threads: any io thread, once the node is open. A plain probe uses only this node's state. A maintenance or
/// distributed probe also sends one heartbeat to each peer, which times out after a second.
boost::asio::awaitable<gateway::ClusterHealth> probe_cluster(Node& node, gateway::ClusterProbe probe);

}  // namespace firn::server
