#pragma once

#include <optional>
#include <string>
#include <vector>

#include "firn/cluster/map/map_keeper.h"
#include "firn/cluster/membership/hello.h"
#include "firn/metadata/client.h"

namespace firn::server {

/// The configuration entry with the identity of a node's gateway towards the metadata tier.
std::string gateway_entry(NodeId node);

/// These drives, or all of the node.
struct Leaving {
  std::vector<DriveIndex> drives;
  std::optional<NodeId> node;
  bool accept_loss = false;  ///< For `retire`: proceed even if objects are degraded.
  bool is_dead = false;      ///< For `retire`: the node does not respond.
  std::string host = {};     ///< For `retire`: the node's address, which is recorded with its retirement.
  std::uint16_t port = 0;
};

/// Starts draining, or cancels it with `undo`. Errc::invalid_request with a message for the operator. On io thread 0,
/// like `retire`.
Task<> drain(MapKeeper& keeper, Leaving leaving, bool undo);
/// Errc::invalid_request where a node would be left with drives but none that keeps its metadata.
Result<> check_metadata_stays(const std::vector<Hello>& nodes, const std::vector<DriveIndex>& retiring);
/// Permanently removes drained drives or nodes. Rejected while any extent is degraded, because repair also searches the
/// drives that shards have moved off.
Task<> retire(metadata::Client& metadata, MapKeeper& keeper, Leaving leaving);

}  // namespace firn::server
