#pragma once

#include "s3/condition_keys.h"

namespace firn::gateway {

/// Applies the operation's Fallback after `denial` of its own action. Returns `denial` if nothing remains.
Task<> fall_back(const Request& request, Need need, Error denial);

}  // namespace firn::gateway
