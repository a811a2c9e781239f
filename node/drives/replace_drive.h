#pragma once

#include <memory>
#include <set>

#include "firn/base/ids.h"
#include "firn/base/result.h"
#include "firn/metadata/client.h"
#include "firn/volume/cluster_map.h"

namespace firn::server {

/// Whether there is an extent that can be read now, and could not be without `drive`. `lost` are other drives that give
/// nothing back. Metadata is asked, and no drive.
Task<bool> is_needed(metadata::Client& metadata, std::shared_ptr<const volume::ClusterMap> map, DriveIndex drive,
                     std::set<DriveIndex> lost);

}  // namespace firn::server
