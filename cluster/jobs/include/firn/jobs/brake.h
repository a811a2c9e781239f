#pragma once

#include <chrono>
#include <cstdint>
#include <functional>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "firn/base/clock.h"
#include "firn/base/result.h"

namespace firn::metadata {
class Client;
}

/// The one pause of all deletion by age or outside the store: docs/internals/decisions/0071.
namespace firn::jobs {

enum class PauseReason : std::uint8_t { restore, copy, tier, promotion, clock };
std::string_view to_string(PauseReason reason);

struct Pause {
  PauseReason reason = PauseReason::restore;
  UnixMs since_ms = 0;
  std::string subject = {};  ///< The tier or the first bucket, if the reason has one.
};

/// A clock this far ahead of the last trusted time pauses deletion for a while.
inline constexpr std::chrono::milliseconds kClockJump = std::chrono::hours(24);
/// From here on it pauses until the clock is set back or an operator resumes.
inline constexpr std::chrono::milliseconds kClockJumpMax = std::chrono::days(45);

/// This node's view of the pause. Jobs ask it before each batch. Nothing is deleted before the first `update`.
///
/// Threads: io thread 0.
class Brake {
 public:
  Brake(const Clock& clock, std::function<bool()> clock_agrees)
      : clock_(clock), clock_agrees_(std::move(clock_agrees)) {}

  /// The reasons that hold for the whole store.
  std::vector<Pause> pauses() const;
  /// A job ignores a reason for which it has a narrower pause of its own.
  bool is_paused(std::optional<PauseReason> ignored = {}) const;
  /// Paused, or this node cannot tell yet.
  bool stops(std::optional<PauseReason> ignored = {}) const;

  /// With most other nodes.
  bool clock_agrees() const { return clock_agrees_(); }
  /// How far the clock is ahead of the last trusted time.
  std::chrono::milliseconds clock_gap() const;
  /// How far the clock of most nodes was set back. Zero unless that is more than kClockSetBack.
  std::chrono::milliseconds clock_set_back() const;
  bool trusts_clock() const { return known_ && clock_gap() < kClockJump && clock_agrees(); }

  /// `pauses` are without the clock's, which follows from `trusted_ms` at each call.
  void update(std::vector<Pause> pauses, UnixMs trusted_ms);
  /// Stops this node's deletion while a check is pending.
  void hold(std::chrono::milliseconds duration);

 private:
  const Clock& clock_;
  std::function<bool()> clock_agrees_;
  bool known_ = false;
  std::vector<Pause> pauses_;
  UnixMs trusted_ms_ = 0;
  std::chrono::steady_clock::time_point held_until_;
};

/// The stored state of the reasons `restore`, `copy` and `tier`. Stored by position: append only.
struct PauseRecord {
  UnixMs since_ms = 0;  ///< 0: not paused.
  std::string subject = {};
  std::uint64_t map_version = 0;  ///< For `restore`: the cluster map's version when the record was written.
};

Task<PauseRecord> load_pause(metadata::Client& client, PauseReason reason);
Task<> store_pause(metadata::Client& client, PauseReason reason, const PauseRecord& record);

}  // namespace firn::jobs
