#pragma once

#include <string>
#include <utility>

#include "firn/base/result.h"

namespace firn {

/// Why a start, or a tool on stopped drives, does not go on: what it was told and what it found don't fit.
inline Error refusal(std::string message) { return client_error(Errc::invalid_argument, std::move(message)); }

/// Why what an administrator asks a running server for is not done.
inline Error denial(std::string message) { return client_error(Errc::invalid_request, std::move(message)); }

}  // namespace firn
