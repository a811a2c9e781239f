#pragma once

#include <chrono>

#include "firn/base/clock.h"

namespace firn::jobs {

/// The record of the last time at which the store trusted its clock: docs/internals/decisions/0071. Stored by position:
/// append only.
struct TrustedTime {
  UnixMs time_ms = 0;
};
inline constexpr const char* kTrustedTimeRow = "deletion/clock";

/// A clock that is further behind the trusted time was set back. The node that stored it may be ahead by this much.
inline constexpr std::chrono::milliseconds kClockSetBack = std::chrono::minutes(15);

}  // namespace firn::jobs
