#pragma once

#include <vector>

#include "firn/node/services.h"

namespace firn::server {

/// Work on drives that the start leaves to the background.
struct PendingDrives {
  std::vector<DriveIndex> replaced;  ///< Out until their missing shards are queued for repair.
  std::vector<DriveIndex> assigned;  ///< Not open yet: identifying their directories required the map.
};

/// Reads the cluster map, or records the first one, compares it with the open drives and starts the MapKeeper. A
/// cluster node waits for a leader. On io thread 0.
Task<PendingDrives> start_map(const NodeServices& node);

}  // namespace firn::server
