#pragma once

#include <map>

#include "firn/base/ids.h"
#include "firn/base/result.h"
#include "firn/cluster/membership/hello.h"

namespace firn::server {

/// Errc::invalid_request if any of the other nodes is unreachable or runs an older release.
Result<> check_releases(const std::map<NodeId, Result<Hello>>& others);

}  // namespace firn::server
