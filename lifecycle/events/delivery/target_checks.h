#pragma once

#include "firn/base/result.h"
#include "firn/events/target.h"

namespace firn::events {

/// Validates the settings without connecting. Numeric addresses must pass the address rule; the addresses of a host
/// name are checked at each connection. Errc::invalid_argument, with a message that contains no secret.
Result<> check_target(const Target& target);

}  // namespace firn::events
