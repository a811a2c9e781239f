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

/// What a cluster is to do next so that its drives become as full as each other, and those that leave become empty.
/// Pure: the node that leads asks again after each change of the map, so whoever leads next goes on.
struct GrowthStep {
  std::vector<PlannedMove> begin;    ///< From drives that are in.
  std::vector<PlannedMove> give_up;  ///< From drives that leave and are out: their shards are rebuilt elsewhere.
  std::size_t add_sets = 0;
};
/// Waits while a drive that is to stay is out, or its node about to stop: it should come back to what it had.
/// Skips the sets in `held`, and moves no shard to a drive in `closed`.
GrowthStep next_growth_step(const metadata::MapRecord& map, const std::set<SetId>& held = {},
                            const std::set<DriveIndex>& closed = {});

/// How far it is.
struct GrowthProgress {
  std::size_t moving = 0;   ///< Shards of sets under way.
  std::size_t waiting = 0;  ///< That will move after these, as far as it is known now.
  /// Sets of which more shards lie on one node than may be lost: what is in them is gone with it.
  std::size_t sets_on_a_node = 0;
  /// The same of a zone, where there are several.
  std::size_t sets_in_a_zone = 0;
  /// Of the drive: shards of sets that have yet to go from it, or to come.
  std::map<DriveIndex, std::size_t> to_go, to_come;
};
GrowthProgress growth_progress(const metadata::MapRecord& map, const std::set<DriveIndex>& closed = {});

/// Of the drives that stay, as far as their sizes are known.
struct Room {
  std::uint64_t capacity_bytes = 0;
  /// What they hold when the first of them is full: less where drives or nodes are too different for the spread.
  std::uint64_t usable_bytes = 0;
};
Room room_of(const metadata::MapRecord& map);

/// Nodes for which the others wait before anybody's zone counts: some have `told` theirs, these have not. Empty once
/// the map has zones, and where nobody told one.
std::vector<NodeId> nodes_without_zone(const metadata::MapRecord& map, const std::map<NodeId, std::string>& told);

/// Errc::invalid_request with a message for people when too little would be left without these drives.
Result<> check_leaving(const metadata::MapRecord& map, const std::vector<DriveIndex>& leaving);

}  // namespace firn::server
