#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <memory>
#include <string>

#include "firn/base/cluster_identity.h"
#include "firn/base/ids.h"
#include "firn/base/result.h"
#include "firn/base/runtime.h"
#include "firn/volume/drive_service.h"

namespace firn::volume {

/// Serves this node's drives to its peers, over the shard protocol (docs/internals/formats/shard-protocol.md).
///
/// Threads: any; a connection stays on the io thread that took it, and so do its requests.
/// Durability: as DriveService; an answer is sent when the drive's call has returned.
/// Memory: `Options::drive_bytes_max` for each drive, `Options::answer_bytes_max`, and for each connection the record
/// that is coming in.
class ShardServer {
 public:
  struct Options {
    ClusterIdentity identity;
    std::string host = "0.0.0.0";
    std::uint16_t port = 0;  ///< 0: any free one.
    /// The limit on one drive's pending work for peers: about 30 records or 2,000 small requests, which saturates any
    /// drive. Further requests fail at once with Errc::slow_down. Other drives are unaffected.
    std::uint64_t drive_bytes_max = 32ULL << 20;
    /// The limit on unsent responses over all connections, enough for several hung peers. Beyond it, a peer's requests
    /// are not read until it has received its responses.
    std::uint64_t answer_bytes_max = 128ULL << 20;
    /// One per io thread of every peer, plus room for reconnections before the old connections time out. At the limit,
    /// a new connection evicts the oldest unauthenticated one. Authenticated connections are never evicted.
    std::size_t connections_max = 4096;
    /// If set, raises `connections_max` to what the cluster needs at its current size. Called on an io thread.
    std::function<std::size_t()> connections_needed = {};
  };

  /// Listens. Errc::io_error when the address is taken or TLS files can't be used, invalid_argument for a key that is
  /// too short. `runtime` must outlive it.
  static Result<std::unique_ptr<ShardServer>> start(Runtime& runtime, Options options);
  virtual ~ShardServer() = default;

  virtual std::uint16_t port() const = 0;
  /// Serves `drive` at its index, withdrawing any previous drive there. Peers are notified within half a second.
  virtual void serve(std::shared_ptr<DriveService> drive, Uuid uuid) = 0;
  /// New requests for the drive fail with Errc::drive_out. Requests in flight finish.
  virtual void withdraw(DriveIndex drive) = 0;
  /// Ends every connection once its requests under way have ended. The last call, before the drives and the runtime
  /// stop.
  virtual Task<> stop() = 0;
};

}  // namespace firn::volume
