#pragma once

#include <vector>

#include "firn/node/drives/drive_plan.h"

namespace firn::server {

/// Sets `unmounted`. If every drive has its own file system, an empty directory without one is a mount point whose disk
/// is missing. Paths may be symbolic links, or subdirectories of the mount points. Blocks.
void mark_unmounted(std::vector<FoundDirectory>& found);

}  // namespace firn::server
