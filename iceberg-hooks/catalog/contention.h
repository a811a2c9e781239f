#pragma once

#include "firn/base/result.h"
#include "firn/base/retry.h"

namespace firn::iceberg {

/// Each lost attempt means that another change succeeded, so this is reached only under sustained contention.
inline constexpr int kSwapAttemptsMax = 100;

/// Pauses after a compare-and-swap that another node won. Errc::slow_down when the attempts are used up.
inline Task<> pause_after_lost_swap(Retry& retry) {
  if (!retry.again()) co_return client_error(Errc::slow_down, "Too many concurrent changes. Retry");
  co_return co_await retry.pause();
}

}  // namespace firn::iceberg
