#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>

#include "firn/base/cluster_identity.h"
#include "firn/config/config.h"
#include "firn/volume/shard_server.h"

namespace firn::server {

/// The settings of a node that is part of a cluster.
struct ClusterOptions {
  config::Config::Cluster cluster;
  std::string listen_host;
  std::uint16_t drive_count = 0;
  std::optional<erasure::Shape> erasure;
  std::optional<erasure::Shape> initial_erasure;  ///< As config::Config::initial_erasure.
  std::string zone = {};
  std::uint16_t root_digest = 0;  ///< The digest of the configured root credential.
  std::size_t shard_connections_max = volume::ShardServer::Options{}.connections_max;
  std::uint64_t shard_request_bytes_max = volume::ShardServer::Options{}.drive_bytes_max;
  std::uint64_t shard_response_bytes_max = volume::ShardServer::Options{}.answer_bytes_max;

  NodeId own() const { return NodeId{cluster.own}; }
  const config::Config::Node& own_address() const { return cluster.nodes[cluster.own - 1]; }
  /// The length of the node list, which defines the members until the cluster is created.
  std::uint32_t listed() const { return static_cast<std::uint32_t>(cluster.nodes.size()); }
  std::uint16_t metadata_port(const config::Config::Node& node) const {
    return static_cast<std::uint16_t>(node.port + cluster.metadata_port_offset);
  }
  std::uint16_t shard_port(const config::Config::Node& node) const {
    return static_cast<std::uint16_t>(node.port + cluster.shard_port_offset);
  }
  ClusterIdentity identity(const Uuid& id) const {
    return {.cluster = id, .node = own(), .key = cluster.key, .tls = cluster.tls, .accepted_key = cluster.accepted_key};
  }
};

}  // namespace firn::server
