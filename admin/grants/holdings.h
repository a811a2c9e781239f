#pragma once

#include "firn/gateway/authorizer.h"
#include "grants/grant.h"

namespace firn::server {

/// Errc::access_denied unless the caller has every right that a grant for tables would give.
Task<> check_holds(gateway::Access& access, const Grant& grant);

}  // namespace firn::server
