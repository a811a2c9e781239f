#pragma once

#include <chrono>
#include <cstdint>
#include <functional>
#include <limits>
#include <map>
#include <mutex>
#include <set>

#include "firn/base/clock.h"
#include "firn/base/ids.h"

namespace firn::metadata {

/// This node's clock, corrected by the other nodes' clocks. The state's time only goes back by a reset, so one command
/// from a clock that is years ahead would misdate all later ones.
///
/// Follows the median of all clocks, the lower one for an even count, and ignores a skew of up to a second.
///
/// Threads: any. Memory: two numbers for each node.
class ClusterClock final : public Clock {
 public:
  /// `reached`: the time that the state has got to.
  ClusterClock(const Clock& own, std::function<UnixMs()> reached) : own_(own), reached_(std::move(reached)) {}

  UnixMs now_unix_ms() const override;
  std::chrono::steady_clock::time_point steady_now() const override { return own_.steady_now(); }

  /// The token for a time request, from which the round-trip time is computed.
  std::int64_t question() const;
  /// Records a node's response. Slow responses are ignored.
  void heard(NodeId node, UnixMs said, std::int64_t question);
  /// How many nodes have reported their time recently.
  std::size_t heard_of() const;

  /// Records that the node's last response came from a release that applies time resets.
  void applies_resets(NodeId node);
  /// Whether all of `others` apply time resets, and the state is too far ahead of a majority of all clocks. A node of
  /// release 0.1.0 ignores a reset, and its replica would then date objects differently.
  bool agree_on_reset(const std::set<NodeId>& others) const;

 private:
  /// A clock's time minus `steady_now`. Setting the local clock does not affect it.
  using Base = std::int64_t;
  struct Said {
    Base base = 0;
    std::int64_t at = 0;
    bool applies_resets = false;
  };

  const Clock& own_;
  const std::function<UnixMs()> reached_;
  mutable std::mutex mutex_;  ///< Guards the fields below.
  std::map<NodeId, Said> nodes_;
  Base earliest_ = std::numeric_limits<Base>::min();  ///< This node's own is held between the two.
  Base latest_ = std::numeric_limits<Base>::max();
};

}  // namespace firn::metadata
