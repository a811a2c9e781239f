#pragma once

#include <chrono>

#include "firn/base/result.h"

namespace firn::iceberg {

/// Waits on the caller's executor.
Task<> pause(std::chrono::steady_clock::duration duration);

}  // namespace firn::iceberg
