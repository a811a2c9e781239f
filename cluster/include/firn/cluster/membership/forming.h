#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include "firn/base/ids.h"
#include "firn/base/result.h"
#include "firn/cluster/membership/hello.h"
#include "firn/erasure/codec.h"

namespace firn::server {

/// The local state of a node that has never had metadata.
struct Newcomer {
  NodeId node;
  std::size_t nodes = 0;  ///< The length of the node list, including this node.
  std::uint64_t list_hash = 0;
  std::uint16_t metadata_groups = 1;
  std::uint16_t drive_count = 0;
  Uuid cluster;                         ///< From drives that an interrupted start formatted. Otherwise zero.
  std::uint16_t drives_total = 0;       ///< From the same drives.
  std::optional<erasure::Shape> shape;  ///< From the same drives, or as configured.
  /// For a new cluster, if no node has a `shape`.
  std::optional<erasure::Shape> initial_shape;
  bool has_records = false;                ///< Objects' bytes are on its drives.
  std::vector<DriveIndex> formatted = {};  ///< The numbers written on its drives.
  bool waits_for_init = false;             ///< It founds no cluster unless a peer has received `firn init`.
};

/// Whether a node rejected this node's cluster key, and none accepted it.
bool key_is_rejected(const std::map<NodeId, Result<Hello>>& answers);

/// Whether a peer has another number than its position in the list, or a cluster whose numbering is not that list.
bool numbering_differs(std::uint64_t list_hash, const std::map<NodeId, Result<Hello>>& answers);

/// The node's next step in forming or joining a cluster.
struct FormingStep {
  enum class Kind : std::uint8_t {
    wait,   ///< `why` gives the reason.
    begin,  ///< The first of a new cluster: it has no id yet, or the one of `cluster`.
    join,   ///< Join the existing cluster.
  };
  Kind kind = Kind::wait;
  std::string why;
  Uuid cluster;
  erasure::Shape shape;
  std::uint16_t drives_total = 0;
  std::vector<DriveIndex> own;              ///< This node's drives.
  std::vector<std::uint16_t> drive_counts;  ///< For `begin`: one count per node, in node order.
};

/// Decides from the peers' responses. A peer that is not responding is represented by an Error.
///
/// Only node 1 creates a cluster, and only after every other node has responded that it knows of none. So a second
/// cluster is never created, whichever nodes are down or wiped. Errc::invalid_argument, with a message for the
/// operator, if this node cannot join in its current state.
Result<FormingStep> next_step(const Newcomer& self, const std::map<NodeId, Result<Hello>>& answers);

/// The drives of `node`, given each node's drive count. Node 1's drives come first.
std::vector<DriveIndex> drives_of(NodeId node, const std::vector<std::uint16_t>& drive_counts);

/// The drives of a node after a recovery, when the map may know more or fewer than it has: the `formatted` ones and, if
/// it names further `directories`, the rest of those that the map knows.
std::vector<DriveIndex> drives_after_recovery(std::vector<DriveIndex> formatted, std::size_t directories,
                                              const std::vector<DriveIndex>& in_map);

}  // namespace firn::server
