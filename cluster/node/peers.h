#pragma once

#include <atomic>
#include <vector>

#include "firn/cluster/map/watched_volumes.h"
#include "firn/node/services.h"
#include "firn/objects/store.h"

namespace firn::server {

/// This node's exchange with its peers: it shares drives with them, and fills in its heartbeat.
///
/// Threads: any, except where noted.
class Peers {
 public:
  /// `node.cluster` is not null, and `volumes` is `node.volumes`.
  Peers(const NodeServices& node, const WatchedVolumes& volumes) : node_(node), volumes_(volumes) {}

  /// Serves the local drives to the peers and begins to connect theirs. Main thread.
  Result<> share_drives();

  /// From now on heartbeats report that this node serves clients, and the store's leases. Null ends that.
  void set_serving(objects::Store* store) { store_ = store; }
  bool serving() const { return store_.load() != nullptr; }

  /// This node's heartbeat, then those of the peers that respond. On io thread 0.
  boost::asio::awaitable<std::vector<Hello>> heartbeats();

 private:
  void connect(const volume::RemoteDrive& drive);
  void peer_changed(const volume::PeerStatus& peer);
  void describe(Hello& heartbeat) const;

  const NodeServices& node_;
  const WatchedVolumes& volumes_;
  std::atomic<objects::Store*> store_{nullptr};
};

}  // namespace firn::server
