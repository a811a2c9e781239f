#pragma once

#include <chrono>
#include <cstdint>
#include <functional>
#include <memory>
#include <string>
#include <vector>

#include "firn/base/cluster_identity.h"
#include "firn/base/ids.h"
#include "firn/base/result.h"
#include "firn/base/runtime.h"
#include "firn/metadata/transport.h"

namespace firn::metadata {

/// Metadata traffic between nodes over gRPC: Raft messages, snapshots, and the heartbeat (`hello`) that forms a cluster
/// (docs/internals/formats/metadata-protocol.md). Created before there is a metadata node or a cluster id. Heartbeats
/// work at once. Messages and snapshots need the cluster id and an attached endpoint.
///
/// Threads: any; `hello` on an io thread. gRPC's threads call the endpoint. The heartbeat handler runs on the first io
/// thread. Snapshots for peers are read on the blocking pool.
/// Memory: 64 MiB of queued messages per peer, beyond which new ones are dropped; 2 MiB per snapshot transfer; the
/// limits in `Strangers` for unauthenticated peers.
/// Errors: Errc::drive_unreachable if a peer is unreachable, times out or has no trusted certificate; access_denied for
/// a wrong cluster key; unsupported_version; invalid_argument for a wrong cluster or node.
class PeerTransport : public RaftTransport {
 public:
  struct Peer {
    NodeId node;
    std::string host;  ///< A name is looked up again whenever the connection is made again.
    std::uint16_t port = 0;
  };
  /// Responds to a heartbeat from a peer with the right key. The payload is opaque to the transport. The peer may
  /// belong to another cluster, or to none.
  using HelloHandler = std::function<Task<std::string>(NodeId from, std::string request)>;
  /// Limits on unauthenticated peers: connections on which no call has yet proven the cluster key.
  struct Strangers {
    std::size_t count_max = 256;                ///< Beyond this, the oldest connections are closed.
    std::chrono::milliseconds patience{5'000};  ///< A peer takes two round trips, and TLS two more.
    std::uint64_t bytes_max = 256 << 10;        ///< Per connection. A heartbeat has a few thousand bytes.
  };
  struct Options {
    ClusterIdentity identity;  ///< `cluster` may be zero until `set_cluster`.
    std::string host = "0.0.0.0";
    std::uint16_t port = 0;   ///< 0: any free one.
    std::vector<Peer> peers;  ///< More may be added.
    HelloHandler hello;
    std::chrono::milliseconds silence_max{15'000};  ///< The idle timeout for receiving a snapshot.
    Strangers strangers = {};
    /// If set, a peer's messages are dropped while this returns false. Called on gRPC's threads.
    std::function<bool(NodeId from)> accepts = {};
  };

  /// Listens. Errc::io_error when the address is taken or TLS files can't be used, invalid_argument for a key that is
  /// too short. `runtime` must outlive it.
  static Result<std::unique_ptr<PeerTransport>> start(Runtime& runtime, Options options);

  virtual std::uint16_t port() const = 0;
  /// Call once the cluster is formed or joined. Peers of other clusters may then send only heartbeats.
  virtual void set_cluster(Uuid cluster) = 0;
  /// Adds a peer, or updates its address.
  virtual void add(Peer peer) = 0;
  virtual void remove(NodeId peer) = 0;
  virtual Task<std::string> hello(NodeId to, std::string request,
                                  std::chrono::milliseconds timeout = std::chrono::milliseconds(1'000)) = 0;
  /// Ends everything, and waits for it: handlers under way too, so not on an io thread. The last call, before the
  /// runtime stops.
  virtual void stop() = 0;
};

}  // namespace firn::metadata
