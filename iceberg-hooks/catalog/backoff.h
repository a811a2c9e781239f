#pragma once

#include <algorithm>

#include "firn/base/result.h"
#include "firn/base/retry.h"
#include "firn/base/sleep.h"

namespace firn::iceberg {

/// Paces the retries of a compare-and-swap that another node won.
class Backoff {
 public:
  /// Waits a random, growing time. Errc::slow_down when the attempts are used up.
  Task<> wait() {
    if (++attempts_ == kAttemptsMax) co_return client_error(Errc::slow_down, "Too many concurrent changes. Retry");
    co_return co_await try_sleep(random_backoff(std::min(kPauseMaxMs, 4 * attempts_)));
  }

 private:
  /// Each lost attempt means that another change succeeded, so this is reached only under sustained contention.
  static constexpr int kAttemptsMax = 100;
  static constexpr int kPauseMaxMs = 32;
  int attempts_ = 0;
};

}  // namespace firn::iceberg
