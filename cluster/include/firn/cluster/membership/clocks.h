#pragma once

#include <chrono>
#include <cstdint>
#include <map>
#include <mutex>
#include <utility>
#include <vector>

#include "firn/base/clock.h"
#include "firn/base/ids.h"

namespace firn::server {

/// Tracks the clock skew of other nodes. A node whose clock is 15 minutes off rejects every signed request, with no
/// other symptom.
///
/// Threads: any. Memory: some numbers for each node.
class ClockComparison final : public Clock {
 public:
  /// The clock skew that triggers a warning. Reported times are accurate to a second.
  static constexpr std::chrono::minutes kApartMax{1};
  /// Older reports are ignored: the node's clock may have been corrected since.
  static constexpr std::chrono::minutes kHeardWithin{1};

  explicit ClockComparison(const Clock& clock) : clock_(clock) {}

  /// Records the time that a node just reported; 0 from older releases. Warns and returns true when its skew first
  /// exceeds the limit.
  bool heard(NodeId node, std::uint64_t unix_ms);
  /// How far each node's clock is ahead of this one. Negative if it is behind.
  std::map<NodeId, std::chrono::seconds> ahead() const;
  /// The largest skew. 0 if no node has reported its time.
  std::chrono::seconds apart() const;

  /// This node's time, unless most clocks agree on another. Dates that other nodes' clients check come from here.
  UnixMs now_unix_ms() const override;
  std::chrono::steady_clock::time_point steady_now() const override { return clock_.steady_now(); }

 private:
  struct Said {
    bool too_far = false;
    std::chrono::steady_clock::time_point at;
    UnixMs unix_ms = 0;
  };
  /// Reports age by the steady clock, so that a step of this node's own clock shows before the next heartbeat.
  std::vector<std::pair<NodeId, UnixMs>> times_of_others() const;

  const Clock& clock_;
  mutable std::mutex mutex_;
  std::map<NodeId, Said> nodes_;  // Guarded by mutex_.
};

}  // namespace firn::server
