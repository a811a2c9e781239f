#pragma once

#include <memory>
#include <set>

#include "firn/base/ids.h"
#include "firn/base/result.h"
#include "firn/metadata/client.h"
#include "firn/volume/client.h"

namespace firn::server {

class DriveTable;

/// Whether some extent is readable now, but not without `drive`. `lost` are other unreadable drives. Queries only the
/// metadata.
Task<bool> is_needed(metadata::Client& metadata, std::shared_ptr<const volume::ClusterMap> map, DriveIndex drive,
                     std::set<DriveIndex> lost);

/// Errc::invalid_request if `drive` is still readable and some extent needs it. A drive that accepts no more writes may
/// hold the last copies while other drives are missing.
Task<> check_not_needed(metadata::Client& metadata, const volume::Client& volumes, const DriveTable& drives,
                        std::shared_ptr<volume::DriveService> drive);

}  // namespace firn::server
