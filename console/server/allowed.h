#pragma once

#include "firn/gateway/authorizer.h"
#include "needs.h"

namespace firn::console {

/// Whether the request that `need` describes would be authorised. The result does not depend on whether a table
/// exists, nor on an object that the caller may not list.
Task<bool> is_allowed(gateway::Access& access, Need need);

/// A denial as false.
Result<bool> as_verdict(const Result<>& checked);

}  // namespace firn::console
