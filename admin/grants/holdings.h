#pragma once

#include <span>

#include "firn/gateway/authorizer.h"
#include "grants/grant.h"

namespace firn::server {

/// Errc::access_denied unless the caller has every right that a grant for tables would give. `tables` are those that it
/// covers now.
Task<> check_holds(gateway::Access& access, const Grant& grant, std::span<const metadata::Table> tables);

}  // namespace firn::server
