#pragma once

#include <cstdint>
#include <map>
#include <set>
#include <string>
#include <vector>

#include "firn/base/result.h"
#include "firn/metadata/model.h"
#include "firn/placement/balance.h"

namespace firn::server {

/// The next step of a rebalance, which evens out drive usage and empties draining drives. A pure function of the map:
/// the leader recomputes it after each change, so a new leader can continue.
struct GrowthStep {
  std::vector<PlannedMove> begin;    ///< From drives that are in.
  std::vector<PlannedMove> give_up;  ///< From draining drives that are out. Their shards are rebuilt elsewhere.
  std::size_t add_sets = 0;
};
/// Waits while a drive that is not draining is out or its node is about to stop, since it should return with its data.
/// Skips the sets in `held`, and moves no shard to a drive in `closed`.
GrowthStep next_growth_step(const metadata::MapRecord& map, const std::set<SetId>& held = {},
                            const std::set<DriveIndex>& closed = {});

/// How far it is.
struct GrowthProgress {
  std::size_t moving = 0;   ///< Shard slots being moved.
  std::size_t waiting = 0;  ///< Slots queued to move next, as currently planned.
  /// Sets that would not survive the loss of one node.
  std::size_t sets_on_a_node = 0;
  /// The same for one zone, if there are several.
  std::size_t sets_in_a_zone = 0;
  /// For each drive, the shard slots that have yet to move off it and onto it.
  std::map<DriveIndex, std::size_t> to_go, to_come;
};
GrowthProgress growth_progress(const metadata::MapRecord& map, const std::set<DriveIndex>& closed = {});

/// The capacity of the drives that are not draining, as far as their sizes are known.
struct Room {
  std::uint64_t capacity_bytes = 0;
  /// The bytes stored when the first drive fills. Below the capacity if drives or nodes are too unequal to fill evenly.
  std::uint64_t usable_bytes = 0;
};
Room room_of(const metadata::MapRecord& map);

/// The nodes that keep zones from taking effect, because others have reported a zone in `told` and they have not. Empty
/// once the map has zones, or if no node has reported one.
std::vector<NodeId> nodes_without_zone(const metadata::MapRecord& map, const std::map<NodeId, std::string>& told);

/// Errc::invalid_request, with a message for the operator, if too little would remain without these drives.
Result<> check_leaving(const metadata::MapRecord& map, const std::vector<DriveIndex>& leaving);

}  // namespace firn::server
