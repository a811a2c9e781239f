#pragma once

#include "s3/request.h"

namespace firn::gateway {

/// The handler of every OPTIONS request.
Task<Reply> preflight(Request& request);

}  // namespace firn::gateway
