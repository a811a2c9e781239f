#pragma once

#include <atomic>
#include <memory>
#include <vector>

#include "firn/base/runtime.h"
#include "firn/cluster/membership/release_gate.h"
#include "firn/cluster/membership/roster.h"
#include "firn/node/drives/drives.h"
#include "firn/node/peers/cluster_options.h"
#include "firn/volume/remote_drives.h"
#include "firn/volume/shard_server.h"

namespace firn::server {

/// Serves this node's drives to its peers, and connects to theirs.
///
/// Threads: `start` from the main thread; `stop` on io thread 0; the rest from any.
class ShardLinks {
 public:
  /// The arguments must outlive it.
  ShardLinks(Runtime& runtime, const ClusterOptions& options, const Roster& roster, const ReleaseGate& releases)
      : runtime_(runtime), options_(options), roster_(roster), releases_(releases) {}

  Result<> start(const Uuid& cluster, const Drives& drives, volume::RemoteDrives::Events events);
  bool has_started() const { return reaching_.load() != nullptr; }
  /// Call it before the drives are closed.
  boost::asio::awaitable<void> stop();

  // These have no effect before `start`.
  void serve(const std::shared_ptr<volume::Drive>& drive);
  void withdraw(DriveIndex drive);
  void add_peer(NodeId id);
  void remove_peer(NodeId id);

  /// A peer whose release lacks the cluster's feature level counts as unreachable.
  std::vector<volume::PeerStatus> peers() const;
  /// Peers that timed out, or whose host reports that the process is gone.
  std::vector<NodeId> gone_peers() const;

 private:
  Runtime& runtime_;
  const ClusterOptions& options_;
  const Roster& roster_;
  const ReleaseGate& releases_;
  std::unique_ptr<volume::ShardServer> shard_server_;
  std::unique_ptr<volume::RemoteDrives> remote_drives_;
  std::atomic<volume::RemoteDrives*> reaching_{nullptr};  // `remote_drives_`, once it exists.
};

}  // namespace firn::server
