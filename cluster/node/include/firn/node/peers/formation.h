#pragma once

#include <atomic>
#include <functional>
#include <map>
#include <mutex>
#include <optional>
#include <string>
#include <vector>

#include "firn/cluster/membership/forming.h"
#include "firn/metadata/node.h"
#include "firn/node/drives/node_plan.h"
#include "firn/node/peers/heartbeat_exchange.h"

namespace firn::server {

/// Finds out at startup which cluster this node belongs to, or creates one with its peers.
///
/// Threads: coroutines on io thread 0; the rest from any. The results may be read once `form` has returned.
class Formation {
 public:
  /// The arguments must outlive it.
  Formation(const ClusterOptions& options, HeartbeatExchange& heartbeats)
      : options_(options), heartbeats_(heartbeats) {}

  /// Determines the cluster, and each directory's drive. Waits for the peers if the local drives do not identify them.
  /// Errc::cancelled once `closing` returns true.
  Task<DrivePlan> form(const std::vector<FoundDirectory>& found, std::function<bool()> closing);
  /// `firn init`: empty nodes may found a cluster.
  void allow_founding();
  /// Announces the cluster to peers. Call once the metadata is open, so that the cluster exists even if this node
  /// fails.
  void announce();
  /// Waits until there is a map. In a new cluster, the leader records the first one when all nodes are there.
  Task<> await_map(metadata::Node& node, std::function<bool()> closing);

  /// This node knows whether its drives have metadata.
  bool has_surveyed() const { return surveyed_.load(); }
  const Uuid& cluster() const { return cluster_; }
  /// This start is the cluster's first, and this node is its first voter.
  bool begins() const { return begins_; }

  /// Why startup cannot continue. Empty if no reason is known.
  std::string obstacle() const;
  void set_obstacle(std::string why);

 private:
  using Answers = std::map<NodeId, Result<Hello>>;

  /// Polls the peers until there is something to do.
  Task<FormingStep> settle(Newcomer self, std::function<bool()> closing);
  bool voters_are_there(metadata::Node& node) const;
  /// The first map, once every node has reported all its drives.
  std::optional<metadata::MapRecord> first_map_of(const Answers& answers);
  void learn_layout(const Answers& answers);
  void set_drive_counts(std::vector<std::uint16_t> counts);

  const ClusterOptions& options_;
  HeartbeatExchange& heartbeats_;
  std::atomic<bool> surveyed_{false};
  bool begins_ = false;
  Uuid cluster_;
  erasure::Shape shape_;
  std::uint16_t drives_total_ = 0;
  std::vector<std::uint16_t> drive_counts_;  ///< One for each listed node, until there is a map.
  mutable std::mutex mutex_;
  std::string obstacle_;  // Guarded by mutex_.
};

}  // namespace firn::server
