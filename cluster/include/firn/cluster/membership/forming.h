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

/// What a node that has never had metadata knows of itself.
struct Newcomer {
  NodeId node;
  std::size_t nodes = 0;  ///< Of the list; this one counts.
  std::uint64_t list_hash = 0;
  std::uint16_t metadata_groups = 1;
  std::uint16_t drive_count = 0;
  Uuid cluster;                         ///< Of drives that an unfinished start has formatted; else zero.
  std::uint16_t drives_total = 0;       ///< As those drives say.
  std::optional<erasure::Shape> shape;  ///< As those drives say, or as asked for.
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

/// What it is to do next.
struct FormingStep {
  enum class Kind : std::uint8_t {
    wait,   ///< `why` says for what.
    begin,  ///< The first of a new cluster: it has no id yet, or the one of `cluster`.
    join,   ///< The cluster there is.
  };
  Kind kind = Kind::wait;
  std::string why;
  Uuid cluster;
  erasure::Shape shape;
  std::uint16_t drives_total = 0;
  std::vector<DriveIndex> own;              ///< This node's drives.
  std::vector<std::uint16_t> drive_counts;  ///< Of all nodes in their order, for `begin`.
};

/// Decides from the peers' answers; no answer yet, or none any more, is an Error.
///
/// A cluster begins on node 1 alone, when every other node has answered that it has never heard of one. So there is
/// never a second beginning, whichever nodes are missing or were wiped.
/// Errc::invalid_argument with a message for people when this node can't become part of the cluster as it is.
Result<FormingStep> next_step(const Newcomer& self, const std::map<NodeId, Result<Hello>>& answers);

/// The drives of `node` when nodes have so many each: node 1's come first.
std::vector<DriveIndex> drives_of(NodeId node, const std::vector<std::uint16_t>& drive_counts);

/// The drives of a node after a recovery, when the map may know more or fewer than it has: the `formatted` ones and, if
/// it names further `directories`, the rest of those that the map knows.
std::vector<DriveIndex> drives_after_recovery(std::vector<DriveIndex> formatted, std::size_t directories,
                                              const std::vector<DriveIndex>& in_map);

}  // namespace firn::server
