#include "clock_watch.h"

#include <algorithm>

#include "firn/base/log.h"

namespace firn::lifecycle {
namespace {

constexpr UnixMs kHourMs = 3'600'000;
/// The two clocks are not read at the same instant, so a jump of exactly a day may measure slightly less.
constexpr UnixMs kJumpMs = 24 * kHourMs - 60'000;

}  // namespace

bool ClockWatch::trusts(const Clock& clock) {
  const auto steady = clock.steady_now();
  const UnixMs now_ms = clock.now_unix_ms();
  const UnixMs offset_ms =
      now_ms - std::chrono::duration_cast<std::chrono::milliseconds>(steady.time_since_epoch()).count();
  const UnixMs jump_ms = offset_ms - offset_ms_.value_or(offset_ms);
  offset_ms_ = offset_ms;
  if (jump_ms >= kJumpMs) pause(clock, jump_ms, pace_.day_ms);
  if (jump_ms <= -kJumpMs) {
    paused_until_ = {};
    noticed_ms_ = std::min(noticed_ms_, now_ms);
  }
  return steady >= paused_until_;
}

void ClockWatch::note_last_run(const Clock& clock, UnixMs last_run_ms) {
  const UnixMs gap_ms = clock.now_unix_ms() - last_run_ms;
  if (last_run_ms > noticed_ms_ && gap_ms >= kJumpMs) pause(clock, gap_ms, pace_.hour_ms);
}

void ClockWatch::pause(const Clock& clock, UnixMs ahead_ms, UnixMs duration_ms) {
  noticed_ms_ = clock.now_unix_ms();
  paused_until_ = std::max(paused_until_, clock.steady_now() + std::chrono::milliseconds(duration_ms));
  log::warn("lifecycle: the clock is {} hours ahead of the last run; pausing for {} s. Check the system time.",
            (ahead_ms + kHourMs / 2) / kHourMs, duration_ms / 1000);
}

}  // namespace firn::lifecycle
