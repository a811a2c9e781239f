#pragma once

#include "firn/node/drives/drive_plan.h"

namespace firn::server {

/// Opening a drive writes to its index. If more than `may_fail` drives have too little space for that, this empties the
/// metadata's reserve files on them and returns true. The drives must then be opened before the metadata, which takes
/// its reserve again. Blocks.
bool release_reserves_for_start(const DrivePlan& plan, std::size_t may_fail);

}  // namespace firn::server
