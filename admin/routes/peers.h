#pragma once

#include <boost/json/array.hpp>
#include <boost/json/object.hpp>
#include <string>

#include "firn/node/cluster.h"

namespace firn::server {

/// The other nodes, for a client that asks each of them. They are known without a metadata leader.
inline boost::json::array peers_of(const Cluster& cluster) {
  boost::json::array peers;
  for (const NodeId node : cluster.roster().nodes()) {
    const auto address = cluster.roster().find(node);
    if (node == cluster.own() || !address) continue;
    peers.push_back(
        boost::json::object{{"node", node.value}, {"address", address->host + ":" + std::to_string(address->port)}});
  }
  return peers;
}

}  // namespace firn::server
