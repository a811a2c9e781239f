#include "firn/admin/cluster_probe.h"

#include <algorithm>
#include <boost/asio/co_spawn.hpp>
#include <boost/asio/use_awaitable.hpp>

#include "firn/cluster/health/stop_rules.h"
#include "firn/node/node.h"

namespace firn::server {
namespace {

using gateway::ClusterHealth;
using gateway::ClusterProbe;

/// Anyone may send a probe, so it reads only this much of the repair queue. A longer queue fails a maintenance probe.
constexpr std::size_t kRepairQueueReadMax = 10'000;

/// The cluster map lags a node failure by a few seconds; the shard connections do not.
NodeSet unreachable_peers(const Node& node) {
  NodeSet down;
  if (node.cluster() == nullptr) return down;
  for (const auto& peer : node.cluster()->shards().peers()) {
    if (!peer.reachable) down.insert(peer.node);
  }
  return down;
}

bool has_data_quorum(const Node& node, const NodeSet& down, const ClusterProbe& probe) {
  const auto map = without_nodes(node.services().keeper.current(), down);
  if (probe.read) return has_read_quorum(map);
  return node.write_quorum() && has_write_quorum(map, node.services().metadata.applied_feature_level());
}

bool has_metadata_quorum(Node& node, const NodeSet& down) {
  return std::ranges::all_of(node.services().metadata_node.groups(),
                             [&down](const auto* group) { return has_voter_majority(group->members(), down); });
}

/// Each peer has quorum with the nodes that it can reach.
bool peers_have_quorum(const Node& node, const Heartbeats& heartbeats, const ClusterProbe& probe) {
  return std::ranges::all_of(heartbeats, [&](const auto& peer) {
    const auto& unreached = peer.second->unreached;
    return unreached.empty() || has_data_quorum(node, {unreached.begin(), unreached.end()}, probe);
  });
}

/// Every node that stays up can serve without `down` and without the nodes that it cannot reach.
bool others_can_serve(Node& node, const NodeSet& down, const Heartbeats& heartbeats, const ClusterProbe& probe) {
  const auto serves_without = [&](const NodeSet& lacking) {
    return has_metadata_quorum(node, lacking) &&
           has_read_quorum(without_nodes(node.services().keeper.current(), lacking)) &&
           has_data_quorum(node, lacking, probe);
  };
  return serves_without(down) && std::ranges::all_of(heartbeats, [&](const auto& peer) {
           if (down.contains(peer.first) || peer.second->unreached.empty()) return true;
           NodeSet lacking = down;
           lacking.insert(peer.second->unreached.begin(), peer.second->unreached.end());
           return serves_without(lacking);
         });
}

/// Whether this node may stop while `down` are down. They include the peers without a heartbeat.
boost::asio::awaitable<ClusterHealth> probe_maintenance(Node& node, ClusterProbe probe, NodeSet down,
                                                        const Heartbeats& heartbeats, ClusterHealth health) {
  const NodeId own = node.cluster()->own();
  const auto queue = co_await node.services().metadata.list_degraded(ExtentId{}, kRepairQueueReadMax);
  if (queue) health.healing_drives = healing_drives(node.services().keeper.current(), *queue, own).size();
  down.insert(own);
  health.healthy = queue && queue->size() < kRepairQueueReadMax && health.healing_drives == 0 &&
                   others_can_serve(node, down, heartbeats, probe);
  co_return health;
}

/// On io thread 0, which owns the cluster map.
boost::asio::awaitable<ClusterHealth> evaluate(Node& node, ClusterProbe probe) {
  ClusterHealth health;
  health.quorum = probe.read ? unsigned{node.services().volumes.map()->coding().data}
                             : write_quorum_shards(node.services().keeper.current());
  if (!node.ready()) {
    health.server_status = gateway::kServerOffline;
    co_return health;
  }
  NodeSet down = unreachable_peers(node);
  health.healthy = has_data_quorum(node, down, probe);
  Cluster* const cluster = node.cluster();
  if (cluster == nullptr && probe.maintenance) health.healthy = false;  // No other node could take over.
  if (cluster == nullptr || !health.healthy || (!probe.maintenance && !probe.distributed)) co_return health;

  const Heartbeats heartbeats = co_await cluster->heartbeats().ask_all();
  NodeSet silent = nodes_down(heartbeats);
  if (probe.distributed) {
    if (!silent.empty()) health.server_status = "peer-unreachable";
    health.healthy = silent.empty() && peers_have_quorum(node, heartbeats, probe);
  }
  if (!health.healthy || !probe.maintenance) co_return health;
  down.merge(silent);
  co_return co_await probe_maintenance(node, probe, std::move(down), heartbeats, health);
}

}  // namespace

boost::asio::awaitable<ClusterHealth> probe_cluster(Node& node, ClusterProbe probe) {
  return boost::asio::co_spawn(node.runtime().io(0), evaluate(node, probe), boost::asio::use_awaitable);
}

}  // namespace firn::server
