#pragma once

#include <functional>

#include "firn/base/result.h"
#include "firn/config/config.h"
#include "firn/gateway/server.h"

namespace firn::server {

/// Finds this node in the list, and with --membership cluster its number. While it waits for other nodes, a gateway
/// with these options answers the liveness probe. Errc::cancelled once `stopping` returns true.
Result<> find_own_node(config::Config& config, gateway::Server::Options options, const std::function<bool()>& stopping);

}  // namespace firn::server
