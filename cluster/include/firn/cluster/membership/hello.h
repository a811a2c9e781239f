#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "firn/base/ids.h"
#include "firn/base/result.h"
#include "firn/cluster/health/drive_condition.h"
#include "firn/cluster/membership/node_report.h"
#include "firn/cluster/membership/node_state.h"
#include "firn/erasure/codec.h"
#include "firn/metadata/typed.h"

namespace firn::server {

/// Rises with every release whose nodes need something of each other that older ones don't have. Nodes work together
/// when they are at most one apart.
inline constexpr std::uint32_t kClusterRelease = 2;

/// A heartbeat: the state that a node reports to a peer, for cluster formation, joining and failure detection.
struct Hello {
  std::uint32_t release = kClusterRelease;
  /// The highest feature level that the node supports. If the message omits it, it equals `release`.
  std::uint32_t feature_level = metadata::kFeatureLevel;
  NodeId node;
  std::uint64_t list_hash = 0;  ///< The hash of its configured node list.
  Uuid cluster;                 ///< Zero while it knows of none.
  bool begun = false;           ///< It has had metadata, so the cluster exists.
  std::uint16_t drive_count = 0;
  std::uint16_t drives_total = 0;       ///< At cluster creation. 0 if unknown.
  std::optional<erasure::Shape> shape;  ///< The cluster's shape, or the configured initial one.
  std::vector<DriveIndex> yours;        ///< The requester's drives, as far as known.
  struct Drive {
    DriveIndex index;
    Uuid uuid;
    bool well = false;                 ///< Healthy: open, not failed, and all its missing shards are queued for repair.
    std::uint64_t capacity_bytes = 0;  ///< File system size. 0: not reported, as in older releases.
    bool keeps_metadata = true;        ///< An initial or promoted drive of the node. Absent in older releases.
    DriveCondition condition = {};
    bool for_metadata = false;  ///< It is listed in --metadata-drives.
    friend bool operator==(const Drive&, const Drive&) = default;
  };
  std::vector<Drive> drives;               ///< Its own, once they are open.
  std::uint16_t metadata_groups = 1;       ///< As configured.
  LeaseId first_open_lease;                ///< The lowest under which it may still write; 0: it has none yet.
  std::vector<LeaseId> other_open_leases;  ///< The same of metadata groups 1 and up.
  std::vector<std::uint64_t> reads_since;  ///< Store::reads_since by group. Empty in older releases.
  NodeState state = NodeState::inactive;
  std::uint64_t writes_since = 0;  ///< The map version at the start of its oldest write in flight.
  std::vector<NodeId> unreached;   ///< The nodes whose drives it cannot reach.
  std::string host;                ///< Its address, from its own node list.
  std::uint16_t port = 0;
  std::string zone;                           ///< Empty if not configured.
  bool retired = false;                       ///< The requester is known to be retired.
  std::uint64_t moving_bytes_per_second = 0;  ///< The rate at which shards move to its drives.
  /// The node's repair rate. Unset in older releases, where only the leader repairs.
  std::optional<std::uint64_t> repairing_bytes_per_second;
  std::uint64_t repairs_failing = 0;  ///< Extents whose last repair on this node failed. Older releases send none.
  std::uint16_t root_digest = 0;      ///< The digest of its root credential. 0: not reported.
  std::uint64_t history = 0;          ///< Its metadata's recovery generation. Absent in older releases.
  std::uint64_t unix_ms = 0;          ///< Its clock. 0: not reported, as in older releases.
  std::string version;                ///< For display. Empty from older releases, which send no uptime either.
  std::uint64_t uptime_seconds = 0;

  std::uint32_t key_id = 0;  ///< Identifies the cluster key. Older releases send none.
  bool founds = false;       ///< It has received `firn init`.
  // For joining a cluster whose metadata was restored or forced. Each is left out when it is empty or false.
  std::vector<Drive> formatted;       ///< The drives of a node that has no metadata yet; only index and uuid are set.
  Uuid formatted_for;                 ///< The cluster written on those drives.
  bool recovered = false;             ///< The sender's map was restored or forced, and may lack drives.
  std::vector<DriveIndex> conflicts;  ///< The asker's `formatted` numbers that this map assigns to other nodes.

  bool unsettled = false;  ///< It has a reason to hold a rollout.
  bool stale = false;      ///< Its metadata is from before a recovery.

  /// The drives that new extents avoid. Only the leader sends this.
  std::optional<std::vector<DriveIndex>> closed_drives = {};
  bool busy = false;  ///< Its requests wait for drives (RequestLoad). The leader also says so for any other node.
  bool wants_report = false;
  std::optional<NodeReport> report = {};  ///< Only in the response to a node that wants it.
  /// A request for figures of the node's load, and the response to it. Both are JSON. Release 0.4.0 does not respond.
  std::string question = {}, answer = {};
};

/// Leaves out what is only read from responses.
Hello as_request(Hello hello, bool wants_report);

/// JSON. Decoding skips unknown fields, so that later releases can add some.
std::string encode(const Hello& hello);
/// Errc::corrupt if malformed; unsupported_version if the releases differ by more than one.
Result<Hello> decode_hello(std::string_view text);

/// Two nodes with the same list have the same hash.
std::uint64_t list_hash(const std::vector<std::string>& nodes);

}  // namespace firn::server
