#pragma once

#include <cstddef>
#include <vector>

#include "firn/cluster/membership/hello.h"
#include "firn/cluster/recovery/census.h"
#include "firn/placement/map_change.h"

// The decisions of a reconciliation, as pure functions of the map and a census.
namespace firn::server {

/// Points each slot at the drive where its shards were found. The slot's previous drive becomes the other end of a
/// move, so reads see both, and nothing is copied until the reconciliation is done. Returns the number of slots
/// changed.
std::size_t adopt_shards(MapChange& change, const Census& census);

/// Ends moves from drives that are out to drives that hold the slot's shards. A drive that was retired after the backup
/// never returns, and such a move would never finish. The caller must then run fsck to find what the slot lacks.
void drop_absent_sources(MapChange& change, const Census& census);

struct ShardGaps {
  /// Some slot has fewer shards than its set has extents. A drive that is out may hold the rest.
  bool any = false;
  /// Some slot has fewer shards than another slot of its set, and neither the repair queue nor a drained drive accounts
  /// for them. A node that is not in the map may hold them.
  bool unexplained = false;
};
ShardGaps find_gaps(const metadata::MapRecord& map, const Census& census);

/// The drives of this node that a recovered map does not know. Empty if the map has given the number of one of them to
/// another node.
std::vector<Hello::Drive> returning_drives(const metadata::MapRecord& map, const Hello& node);

/// Adds the node, if it is unknown, and its `returning_drives` under the numbers written on them.
void readmit(MapChange& change, const Hello& node);

}  // namespace firn::server
