#pragma once

#include <atomic>
#include <chrono>
#include <functional>
#include <map>
#include <memory>
#include <mutex>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "firn/base/runtime.h"
#include "firn/cluster/membership/clocks.h"
#include "firn/cluster/membership/forming.h"
#include "firn/cluster/membership/hello.h"
#include "firn/cluster/membership/release_gate.h"
#include "firn/cluster/membership/roster.h"
#include "firn/config/config.h"
#include "firn/metadata/node.h"
#include "firn/node/drives/drives.h"
#include "firn/node/drives/node_plan.h"
#include "firn/node/numbers/assignment.h"
#include "firn/node/root_credential.h"
#include "firn/node/stop_state.h"
#include "firn/volume/remote_drives.h"
#include "firn/volume/shard_server.h"

namespace firn::metadata {
class PeerTransport;
}

namespace firn::server {

/// This node's interface to its peers: metadata and shard connections, cluster formation, and heartbeat responses.
///
/// Threads: `listen`, `share` and `node_options` from the main thread; coroutines on io thread 0; the rest from any.
/// Durability: no state of its own. Each drive records its cluster, and the map records each drive's node.
class Cluster {
 public:
  struct Options {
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
  };
  Cluster(Runtime& runtime, Options options);
  ~Cluster();

  NodeId own() const { return NodeId{options_.cluster.own}; }
  /// Empty if no zone is configured.
  const std::string& zone() const { return options_.zone; }
  const Roster& roster() const { return roster_; }
  const ClockComparison& clocks() const { return clocks_; }
  StopState& stops() { return stops_; }
  ClosedDrives& closed_drives() { return closed_drives_; }

  bool accepts_second_key() const { return !options_.cluster.accepted_key.empty(); }
  /// The members that have not reported this node's cluster key as theirs.
  std::vector<NodeId> nodes_with_other_key() const;

  /// The members as this node knows them.
  Numbering numbering() const;
  /// `assign` gives a number to a node that is no member yet. Null ends that. On io thread 0.
  void on_new_node(AssignNumber assign) { assign_number_ = std::move(assign); }
  /// `firn init`: empty nodes may found a cluster.
  void allow_founding();

  /// Starts responding to peers.
  Result<> listen();
  /// Determines the cluster, and each directory's drive. Waits for the peers if the local drives do not identify them.
  /// Errc::cancelled once `closing` returns true.
  Task<DrivePlan> form(const std::vector<FoundDirectory>& found, std::function<bool()> closing);
  metadata::Node::ClusterOptions node_options(metadata::Node::Options local);
  /// Announces the cluster to peers. Call once the metadata is open, so that the cluster exists even if this node
  /// fails.
  void announce();

  /// Fills in the storage layer's fields: drives, leases, and whether the node serves.
  using Complete = std::function<void(Hello&)>;
  void on_hello(Complete complete);
  void map_is(metadata::MapRecord map);
  /// The heartbeats of nodes that have asked to join and are not in the map yet.
  std::vector<Hello> newcomers() const;
  std::optional<metadata::MapRecord> map() const;

  /// Describes the condition that blocks startup. Empty while startup is making progress.
  std::string waits_for() const;
  /// Startup then waits for an operator, and reports `why`.
  void metadata_failed(std::string why);

  /// Collects a heartbeat from every other node.
  boost::asio::awaitable<std::map<NodeId, Result<Hello>>> ask_all(bool with_reports = false);
  /// Replaces the report that this node sends to peers on request.
  void set_report(NodeReport report);
  /// This node's heartbeat response to `asker`.
  Hello hello(NodeId asker) const;
  /// Waits until there is a map. In a new cluster, the leader records the first one when all nodes are there.
  Task<> await_map(metadata::Node& node, std::function<bool()> closing);

  /// Serves the own drives to the peers, and begins to reach theirs.
  Result<> share(const Drives& drives, volume::RemoteDrives::Events events);
  void serve(const std::shared_ptr<volume::Drive>& drive);
  void withdraw(DriveIndex drive);
  std::vector<volume::PeerStatus> peers() const;
  /// Peers that timed out, or whose host reports that the process is gone.
  std::vector<NodeId> gone_peers() const;

  /// Ends the links of shards, before the drives are closed.
  boost::asio::awaitable<void> stop_sharing();
  /// Ends the links of metadata, after the node has stopped. Main thread.
  void stop();

 private:
  ClusterIdentity identity() const {
    const auto& given = options_.cluster;
    return {.cluster = cluster_, .node = own(), .key = given.key, .tls = given.tls, .accepted_key = given.accepted_key};
  }
  /// Compares the peer's release, keys and clock with this node's.
  Result<> compare(const Hello& peer);
  /// A node's metadata or shard port: its S3 port plus `offset`.
  std::uint16_t port_of(const config::Config::Node& node, std::uint16_t offset) const;
  void reach(NodeId node);
  void follow(const metadata::MapRecord& map);
  /// The length of the node list, which defines the members until the cluster is created.
  std::uint32_t listed() const { return static_cast<std::uint32_t>(options_.cluster.nodes.size()); }
  std::vector<NodeId> others() const;
  Task<std::string> answer(NodeId from, std::string request);
  Task<Hello> ask(NodeId node, bool with_report);
  boost::asio::awaitable<Result<FormingStep>> settle(Newcomer self, std::function<bool()> closing);
  bool voters_are_there(metadata::Node& node) const;
  /// The first map, once every node has reported all its drives.
  std::optional<metadata::MapRecord> first_map_of(const std::map<NodeId, Result<Hello>>& answers);
  Task<> record_first_map(metadata::Node& node, metadata::MapRecord map, std::uint32_t level);
  void learn_layout(const std::map<NodeId, Result<Hello>>& answers);

  Runtime& runtime_;
  const Options options_;
  const std::uint64_t list_hash_;
  Roster roster_;
  RootComparison roots_;
  ClockComparison clocks_;
  ReleaseGate releases_;
  StopState stops_;
  ClosedDrives closed_drives_;
  AssignNumber assign_number_;
  std::unique_ptr<metadata::PeerTransport> transport_;
  std::unique_ptr<volume::ShardServer> shard_server_;
  std::unique_ptr<volume::RemoteDrives> remote_drives_;
  std::atomic<volume::RemoteDrives*> reaching_{nullptr};  // `remote_drives_`, once it exists.
  std::atomic<bool> surveyed_{false};                     ///< Known whether there is metadata on this node's drives.
  bool begins_ = false;                                   ///< This start is the cluster's first, on this node.
  Uuid cluster_;                                          ///< As planned.
  erasure::Shape shape_;
  std::uint16_t drives_total_ = 0;
  mutable std::mutex mutex_;
  Hello facts_;                              // Guarded by mutex_, as are all that follow.
  std::map<NodeId, Hello> asked_;            ///< Heartbeats from nodes that are not in the map.
  std::vector<std::uint16_t> drive_counts_;  ///< One per node, until there is a map.
  std::optional<metadata::MapRecord> map_;
  Complete complete_;
  std::set<NodeId> with_same_key_;
  std::optional<NodeReport> report_;
  std::string waits_for_;  ///< While it knows no cluster, and once its metadata has failed.
};

}  // namespace firn::server
