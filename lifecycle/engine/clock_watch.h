#pragma once

#include <chrono>
#include <optional>

#include "firn/base/clock.h"
#include "pace.h"

namespace firn::lifecycle {

/// Pauses lifecycle after the clock has jumped ahead by 24 hours or more, so that it can be corrected before objects
/// expire early. The pause ends at once if the clock is set back.
class ClockWatch {
 public:
  explicit ClockWatch(const Pace& pace) : pace_(pace) {}

  /// Compares the clock with the monotonic one. A jump pauses for a day.
  bool trusts(const Clock& clock);

  /// Compares the clock with the last time at which lifecycle ran, which detects a jump across a restart. The node may
  /// also have been switched off, so that pauses only for an hour.
  void note_last_run(const Clock& clock, UnixMs last_run_ms);

 private:
  void pause(const Clock& clock, UnixMs ahead_ms, UnixMs duration_ms);

  Pace pace_;
  std::optional<UnixMs> offset_ms_;  ///< Of the clock from the monotonic one, at the last comparison.
  UnixMs noticed_ms_ = 0;            ///< Gaps that begin before this time have had their pause.
  std::chrono::steady_clock::time_point paused_until_{};
};

}  // namespace firn::lifecycle
