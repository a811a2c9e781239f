#pragma once

#include <memory>

#include "follower/pipeline.h"

namespace firn::replication::follower {

/// Turns the source's log, and the pages of a scan, into steps. Ends the pipeline when the source is idle, the scan has
/// finished, or a call fails.
boost::asio::awaitable<void> read_feed(std::shared_ptr<Pipeline> pipeline);

}  // namespace firn::replication::follower
