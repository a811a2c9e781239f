#pragma once

#include <boost/asio/ip/address.hpp>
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
#include "firn/volume/drive_service.h"

namespace firn::volume {

/// Where a node's shard server listens. A name is looked up at each attempt to connect: a pod may change its address.
struct PeerAddress {
  NodeId node;
  std::string host;
  std::uint16_t port = 0;
};

/// Resolves a name with the system resolver. A lookup cannot be cancelled, and may take a minute if a name server is
/// down.
Result<std::vector<boost::asio::ip::address>> look_up_name(const std::string& host);

/// One opening of a drive on another node. A reopened drive is a new service.
struct RemoteDrive {
  NodeId node;
  Uuid uuid;
  std::shared_ptr<DriveService> service;
};

/// How a peer was last seen.
struct PeerStatus {
  NodeId node;
  bool reachable = false;
  /// The peer timed out or its host refuses connections. A dropped connection alone does not count.
  bool gone = false;
  std::string why_not;  ///< Why the last attempt to reach it failed; empty while it is reachable.
  std::size_t drives = 0;
};

/// The drives of other nodes, over the shard protocol (docs/internals/formats/shard-protocol.md). Keeps one connection
/// per io thread and peer, opened on demand and reopened automatically. The first io thread's connection is always kept
/// open, and reports the peer's liveness and drives.
///
/// Threads: any; drive calls on io threads, each over its thread's connection. Events run on the first io thread and
/// must not block.
/// Memory: a few KB per connection, plus the requested data. Appends are sent from the caller's memory, and reads are
/// received into the returned buffers. If a peer is unreachable or times out, calls fail with Errc::drive_unreachable,
/// and the outcome of an append or removal is unknown.
class RemoteDrives {
 public:
  struct Options {
    ClusterIdentity identity;
    std::chrono::milliseconds connect_timeout{2'000};  ///< Name, connection and handshake together.
    std::chrono::milliseconds silence_max{3'000};  ///< A peer with pending requests sends a frame every half second.
    std::chrono::milliseconds answer_timeout{30'000};  ///< Per request, even if the peer is alive.
    /// The limit on bytes in flight per drive. Further requests queue locally. Three full records saturate drive and
    /// network, and eight nodes can each send this much within ShardServer::Options::drive_bytes_max.
    std::uint64_t drive_bytes_max = 4ULL << 20;
    std::chrono::milliseconds retry_min{100};  ///< Between attempts to connect; doubles up to `retry_max`.
    std::chrono::milliseconds retry_max{1'000};
    /// Called on threads of its own, which may outlast all else.
    std::function<Result<std::vector<boost::asio::ip::address>>(const std::string& host)> look_up = look_up_name;
  };
  struct Events {
    /// A drive that was not there before, or was opened again: Client::connect(service->index(), service).
    std::function<void(const RemoteDrive&)> drive_opened;
    /// Called when a peer becomes reachable or unreachable, or is found to be gone. Every peer starts as unreachable.
    std::function<void(const PeerStatus&)> peer_changed;
  };

  /// Errc::invalid_argument for a key that is too short, io_error for TLS files that can't be used. `runtime` must
  /// outlive it.
  static Result<std::unique_ptr<RemoteDrives>> make(Runtime& runtime, Options options, Events events);
  virtual ~RemoteDrives() = default;

  /// Starts connecting to a peer, or updates its address.
  virtual void add(PeerAddress peer) = 0;
  virtual void remove(NodeId peer) = 0;
  virtual std::vector<PeerStatus> status() const = 0;
  /// Closes every connection. Pending and later requests fail with drive_unreachable. Must be the last call, before the
  /// runtime stops. Callers may keep their drive pointers.
  virtual Task<> stop() = 0;
};

}  // namespace firn::volume
