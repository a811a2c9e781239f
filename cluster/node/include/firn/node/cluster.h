#pragma once

#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "firn/base/runtime.h"
#include "firn/cluster/membership/roster.h"
#include "firn/metadata/node.h"
#include "firn/node/numbers/assignment.h"
#include "firn/node/peers/cluster_options.h"
#include "firn/node/peers/formation.h"
#include "firn/node/peers/heartbeat_exchange.h"
#include "firn/node/peers/shard_links.h"
#include "firn/node/stop_state.h"

namespace firn::server {

/// Owns this node's connections to its peers, and keeps them in line with the cluster's members.
///
/// Threads: `listen`, `node_options` and `stop` from the main thread; coroutines on io thread 0; the rest from any.
/// Durability: no state of its own. Each drive records its cluster, and the map records each drive's node.
class Cluster {
 public:
  Cluster(Runtime& runtime, ClusterOptions options);
  ~Cluster();

  NodeId own() const { return options_.own(); }
  /// Empty if no zone is configured.
  const std::string& zone() const { return options_.zone; }
  bool accepts_second_key() const { return !options_.cluster.accepted_key.empty(); }
  const Roster& roster() const { return roster_; }
  StopState& stops() { return stops_; }
  ClosedDrives& closed_drives() { return closed_drives_; }
  Formation& formation() { return formation_; }
  HeartbeatExchange& heartbeats() { return heartbeats_; }
  const HeartbeatExchange& heartbeats() const { return heartbeats_; }
  ShardLinks& shards() { return shards_; }
  const ShardLinks& shards() const { return shards_; }

  /// The members as this node knows them.
  Numbering numbering() const;
  /// `assign` gives a number to a node that is no member yet. Null ends that. On io thread 0.
  void on_new_node(AssignNumber assign) { assign_number_ = std::move(assign); }

  /// Starts responding to peers.
  Result<> listen();
  /// As Formation::form. Afterwards the metadata connections reject other clusters.
  Task<DrivePlan> form(const std::vector<FoundDirectory>& found, std::function<bool()> closing);
  metadata::Node::ClusterOptions node_options(metadata::Node::Options local);
  /// Describes the condition that blocks startup. Empty while startup is making progress.
  std::string waits_for() const;

  /// Connects to the nodes that have joined, and disconnects from retired ones.
  void map_is(metadata::MapRecord map);
  std::optional<metadata::MapRecord> map() const { return heartbeats_.map(); }

  /// Closes the metadata connections. Call it after the metadata has stopped.
  void stop();

 private:
  void reach(NodeId node);
  void follow(const metadata::MapRecord& map);
  Task<std::string> answer(NodeId from, std::string request);

  Runtime& runtime_;
  const ClusterOptions options_;
  Roster roster_;
  StopState stops_;
  ClosedDrives closed_drives_;
  AssignNumber assign_number_;
  HeartbeatExchange heartbeats_;
  Formation formation_;
  std::unique_ptr<metadata::PeerTransport> transport_;  // It calls the members above.
  ShardLinks shards_;
};

}  // namespace firn::server
