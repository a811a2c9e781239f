#pragma once

#include "firn/node/drives/drive_changes.h"

namespace firn::server {

/// Has damaged drive indexes rebuilt, and queues the records that a rebuilt index misses for repair. Returns when the
/// node closes. On io thread 0.
boost::asio::awaitable<void> watch_drive_indexes(const NodeServices& node, const DriveChanges& changes,
                                                 objects::Repair& repair);

}  // namespace firn::server
