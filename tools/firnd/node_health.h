#pragma once

#include <string>

#include "firn/admin/cluster_probe.h"
#include "firn/gateway/server.h"
#include "firn/node/cluster.h"
#include "firn/node/node.h"

namespace firn::server {

/// Answers the health probes of load balancers and of Kubernetes.
class NodeHealth final : public gateway::Health {
 public:
  explicit NodeHealth(Node& node) : node_(node) {}
  bool ready() const override { return node_.ready(); }
  bool settled() override {
    if (node_.cluster() == nullptr) return true;
    StopState& stops = node_.cluster()->stops();
    stops.is_probed = true;
    return !stops.holds_rollout;
  }
  boost::asio::awaitable<gateway::ClusterHealth> cluster(gateway::ClusterProbe probe) override {
    return probe_cluster(node_, probe);
  }
  std::string waits_for() const override {
    return node_.cluster() == nullptr ? std::string() : node_.cluster()->waits_for();
  }

 private:
  Node& node_;
};

}  // namespace firn::server
