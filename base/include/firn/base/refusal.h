#pragma once

#include <string>
#include <utility>

#include "firn/base/result.h"

namespace firn {

/// The error of a startup or an offline tool whose configuration does not match the state it found.
inline Error refusal(std::string message) { return client_error(Errc::invalid_argument, std::move(message)); }

/// The error with which a running server rejects an admin request.
inline Error denial(std::string message) { return client_error(Errc::invalid_request, std::move(message)); }

}  // namespace firn
