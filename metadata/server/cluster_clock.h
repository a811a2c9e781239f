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

/// This node's clock, put right by those of the other nodes. Time in the state goes back only by a reset: until then, a
/// command of a node whose clock is years ahead dates all that comes after it.
///
/// It goes by the median of all clocks, of two in the middle by the earlier one, and leaves a second's difference
/// alone.
///
/// Threads: any. Memory: two numbers for each node.
class ClusterClock final : public Clock {
 public:
  /// `reached`: the time that the state has got to.
  ClusterClock(const Clock& own, std::function<UnixMs()> reached) : own_(own), reached_(std::move(reached)) {}

  UnixMs now_unix_ms() const override;
  std::chrono::steady_clock::time_point steady_now() const override { return own_.steady_now(); }

  /// What a question is sent with, so that its answer says how long it took.
  std::int64_t question() const;
  /// The node's answer. One that took long says nothing.
  void heard(NodeId node, UnixMs said, std::int64_t question);
  /// How many nodes have said the time lately.
  std::size_t heard_of() const;

  /// The node's last answer came from a release that applies time resets.
  void applies_resets(NodeId node);
  /// Whether all of `others` apply time resets, and the state is too far ahead of a majority of all clocks. A node of
  /// release 0.1.0 ignores a reset, and its replica would then date objects differently.
  bool agree_on_reset(const std::set<NodeId>& others) const;

 private:
  /// What a clock shows, less what `steady_now` does: that stays the same when this node's own is set.
  using Base = std::int64_t;
  struct Said {
    Base base = 0;
    std::int64_t at = 0;
    bool applies_resets = false;
  };

  const Clock& own_;
  const std::function<UnixMs()> reached_;
  mutable std::mutex mutex_;  ///< Guards what follows.
  std::map<NodeId, Said> nodes_;
  Base earliest_ = std::numeric_limits<Base>::min();  ///< This node's own is held between the two.
  Base latest_ = std::numeric_limits<Base>::max();
};

}  // namespace firn::metadata
