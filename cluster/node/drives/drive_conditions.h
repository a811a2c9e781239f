#pragma once

#include <boost/asio/awaitable.hpp>

#include "firn/node/services.h"

namespace firn::server {

/// Samples the local drives for stalls and free space, and makes new extents avoid the closed drives. Runs on io thread
/// 0 until the node closes.
boost::asio::awaitable<void> watch_drive_conditions(const NodeServices& node);

}  // namespace firn::server
