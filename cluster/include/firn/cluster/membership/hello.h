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
#include "firn/erasure/codec.h"
#include "firn/metadata/typed.h"

namespace firn::server {

/// Rises with every release whose nodes need something of each other that older ones don't have. Nodes work together
/// when they are at most one apart.
inline constexpr std::uint32_t kClusterRelease = 2;

/// What a node says of itself to one that asks: to form a cluster, to join one, and to show that it lives.
struct Hello {
  std::uint32_t release = kClusterRelease;
  /// The highest feature level that the node supports. If the message omits it, it equals `release`.
  std::uint32_t feature_level = metadata::kFeatureLevel;
  NodeId node;
  std::uint64_t list_hash = 0;  ///< Of the list of nodes it was given.
  Uuid cluster;                 ///< Zero while it knows of none.
  bool begun = false;           ///< It has had metadata: the cluster has begun.
  std::uint16_t drive_count = 0;
  std::uint16_t drives_total = 0;       ///< Of the cluster when it began; 0 if not known.
  std::optional<erasure::Shape> shape;  ///< The cluster's, or the one it was asked to begin with.
  std::vector<DriveIndex> yours;        ///< The drives of whoever asks, as far as it knows.
  struct Drive {
    DriveIndex index;
    Uuid uuid;
    bool well = false;                 ///< Open, not failed, and on the list of what it owes is all that it owes.
    std::uint64_t capacity_bytes = 0;  ///< Of its file system; 0: not said, as by nodes of older releases.
    bool keeps_metadata = true;        ///< One of the node's start. Older releases don't say.
    DriveCondition condition = {};
    friend bool operator==(const Drive&, const Drive&) = default;
  };
  std::vector<Drive> drives;               ///< Its own, once they are open.
  std::uint16_t metadata_groups = 1;       ///< As it was told.
  LeaseId first_open_lease;                ///< The lowest under which it may still write; 0: it has none yet.
  std::vector<LeaseId> other_open_leases;  ///< The same of metadata groups 1 and up.
  std::vector<std::uint64_t> reads_since;  ///< Of each metadata group, as Store has it. Older releases don't say.
  bool serving = false;                    ///< It answers S3 clients.
  bool leaving = false;            ///< It stops, and waits for its drives to be out. Absent in what older releases say.
  bool closing = false;            ///< It is about to stop: no new extent is to need its drives.
  std::uint64_t writes_since = 0;  ///< The map's version that its oldest write under way began with.
  std::vector<NodeId> unreached;   ///< Whose drives it has no connection to.
  std::string host;                ///< Where it is reached, as its own list says.
  std::uint16_t port = 0;
  std::string zone;                           ///< Where it stands; empty: it was not told.
  bool retired = false;                       ///< Whoever asks is retired, as this node knows.
  std::uint64_t moving_bytes_per_second = 0;  ///< Of shards that come to its drives.
  /// Of extents that it makes whole. Older releases don't say: they leave that to the node that leads.
  std::optional<std::uint64_t> repairing_bytes_per_second;
  std::uint64_t repairs_failing = 0;  ///< Extents whose last repair on this node failed. Older releases send none.
  std::uint16_t root_digest = 0;      ///< Of the root credential it was given; 0: not said.
  std::uint64_t history = 0;          ///< Of its metadata, as Node has it. Older releases know of none.
  std::uint64_t unix_ms = 0;          ///< The time by its clock; 0: not said, as by nodes of older releases.
  std::string version;                ///< For display. Empty from older releases, which send no uptime either.
  std::uint64_t uptime_seconds = 0;

  std::uint32_t key_id = 0;  ///< Tells cluster keys apart. Older releases send none.
  bool founds = false;       ///< It has received `firn init`.
  // For joining a cluster whose metadata was restored or forced. Each is left out when it is empty or false.
  std::vector<Drive> formatted;       ///< The drives of a node that has no metadata yet; only index and uuid are set.
  Uuid formatted_for;                 ///< The cluster written on those drives.
  bool recovered = false;             ///< The sender's map was restored or forced, and may lack drives.
  std::vector<DriveIndex> conflicts;  ///< The asker's `formatted` numbers that this map assigns to other nodes.

  // For planned stops. Each is left out when it is false.
  bool waiting = false;    ///< It was asked to stop, and remains a full member until its turn.
  bool unsettled = false;  ///< It has a reason to hold a rollout.

  /// The drives that new extents avoid. Only the leader sends this.
  std::optional<std::vector<DriveIndex>> closed_drives = {};
  bool busy = false;  ///< Its requests wait for drives (RequestLoad). The leader also says so for any other node.
  bool wants_report = false;
  std::optional<NodeReport> report = {};  ///< Only in the response to a node that wants it.
};

/// JSON with all fields, but for those of several metadata groups where there is one; unknown ones are passed over, so
/// that a later release may add some.
std::string encode(const Hello& hello);
/// Errc::corrupt for what is not one; unsupported_version for a release that is more than one apart.
Result<Hello> decode_hello(std::string_view text);

/// Two nodes with the same list have the same hash.
std::uint64_t list_hash(const std::vector<std::string>& nodes);

}  // namespace firn::server
