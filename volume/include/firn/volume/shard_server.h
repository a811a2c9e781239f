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

/// Serves this node's drives to its peers, over the shard protocol (docs/formats/shard-protocol.md).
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
    /// What one drive has to do for its peers: some thirty records, or two thousand small requests, more than keeps any
    /// busy. Beyond it they are told Errc::slow_down at once, while the other drives' requests go on.
    std::uint64_t drive_bytes_max = 32ULL << 20;
    /// Answers that peers have yet to take, over all connections: as much as several that hang at once leave lying.
    /// Beyond it a peer is not listened to before it has taken its own.
    std::uint64_t answer_bytes_max = 128ULL << 20;
    /// One per io thread of every peer, with room for those that come again before the old ones are missed. Beyond it a
    /// new one takes the place of the one that has been longest without proving itself; peers that have keep theirs.
    std::size_t connections_max = 4096;
    /// If set, raises `connections_max` to what the cluster needs at its current size. Called on an io thread.
    std::function<std::size_t()> connections_needed = {};
  };

  /// Listens. Errc::io_error when the address is taken or TLS files can't be used, invalid_argument for a key that is
  /// too short. `runtime` must outlive it.
  static Result<std::unique_ptr<ShardServer>> start(Runtime& runtime, Options options);
  virtual ~ShardServer() = default;

  virtual std::uint16_t port() const = 0;
  /// From now on `drive` answers for its index; peers are told within half a second. Another one in its place is
  /// withdrawn.
  virtual void serve(std::shared_ptr<DriveService> drive, Uuid uuid) = 0;
  /// Requests for it answer Errc::drive_out from now on; those under way end by themselves.
  virtual void withdraw(DriveIndex drive) = 0;
  /// Ends every connection once its requests under way have ended. The last call, before the drives and the runtime
  /// stop.
  virtual Task<> stop() = 0;
};

}  // namespace firn::volume
