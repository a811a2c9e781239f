#pragma once

#include <algorithm>
#include <chrono>

#include "firn/base/clock.h"

namespace firn::lifecycle {

/// The engine's intervals. They shrink with a shortened day.
struct Pace {
  explicit Pace(std::chrono::milliseconds day)
      : day_ms(day.count()),
        poll_ms(std::clamp<UnixMs>(day_ms / 20, 100, 5'000)),
        quiet_ms(std::min<UnixMs>(day_ms / 2880, 30'000)),
        retry_ms(std::clamp<UnixMs>(day_ms / 1440, 1'000, 60'000)),
        hour_ms(std::clamp<UnixMs>(day_ms / 24, 2'000, 3'600'000)) {}

  UnixMs day_ms;
  UnixMs poll_ms;   ///< Between two searches for work.
  UnixMs quiet_ms;  ///< The same, while the metadata does not change.
  UnixMs retry_ms;  ///< After a failure that may pass soon.
  UnixMs hour_ms;   ///< After one that probably lasts, and between two visits to an idle queue.
};

}  // namespace firn::lifecycle
