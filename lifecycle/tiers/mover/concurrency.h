#pragma once

#include <cstddef>
#include <functional>

#include "firn/base/result.h"
#include "firn/base/runtime.h"

namespace firn::tiers {

/// Turns an exception of `task` into Errc::internal.
Task<> without_exceptions(Task<> task);

/// Runs `task` for each index below `count` on the caller's io thread, at most `width` at a time. Starts no more after
/// a failure, waits for those under way, and returns the first failure.
Task<> run_concurrently(Runtime& runtime, std::size_t count, std::size_t width,
                        std::function<Task<>(std::size_t)> task);

}  // namespace firn::tiers
