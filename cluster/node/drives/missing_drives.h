#pragma once

#include <vector>

#include "firn/node/drives/drive_changes.h"

namespace firn::server {

/// Reopens missing drives once they are usable: one that was mounted after the start, had no space to be opened, or
/// was fenced for a transient fault. Returns when the node closes. On io thread 0.
///
/// An empty directory is used as a replacement only for the drives in `assigned`, which is tried first and once.
boost::asio::awaitable<void> watch_missing_drives(const NodeServices& node, DriveChanges& changes,
                                                  std::vector<DriveIndex> assigned);

}  // namespace firn::server
