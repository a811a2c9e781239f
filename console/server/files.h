#pragma once

#include "firn/gateway/console.h"

namespace firn::console {

/// The embedded file at the request's path. Any other path outside /assets/ is a page of the program, and gets
/// index.html. Errc::no_such_key, method_not_allowed.
Result<gateway::ServiceResponse> file_response(const gateway::ConsoleRequest& request);

}  // namespace firn::console
