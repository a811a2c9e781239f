#pragma once

#include <algorithm>
#include <atomic>
#include <cstdint>
#include <map>
#include <mutex>
#include <string>

#include "firn/cluster/membership/hello.h"

namespace firn::server {

/// Keeps nodes of a release that lacks the cluster's feature level out of the cluster. Such a node cannot apply the
/// log, so it must not join, count as healthy or be elected.
///
/// Threads: any.
class ReleaseGate {
 public:
  void set_feature_level(std::uint32_t level) {
    const std::lock_guard lock(mutex_);
    level_ = std::max(level_, level);
    note_outdated();
  }

  /// Records the release of a heartbeat's sender. Errc::unsupported_version if it is too old for the feature level.
  Result<> admit(const Hello& hello) {
    const std::lock_guard lock(mutex_);
    known_levels_[hello.node] = hello.feature_level;
    note_outdated();
    if (hello.feature_level >= level_) return {};
    return client_error(
        Errc::unsupported_version,
        "node " + std::to_string(hello.node.value) + " runs a release without feature level " + std::to_string(level_));
  }

  /// Whether the node's consensus messages are to be accepted.
  bool accepts(NodeId node) const {
    if (!any_outdated_) return true;
    const std::lock_guard lock(mutex_);
    const auto known = known_levels_.find(node);
    return known == known_levels_.end() || known->second >= level_;
  }

 private:
  void note_outdated() {
    any_outdated_ = std::ranges::any_of(known_levels_, [this](const auto& node) { return node.second < level_; });
  }

  std::atomic<bool> any_outdated_{false};  ///< Spares each message the mutex.
  mutable std::mutex mutex_;               ///< Guards the fields below.
  std::uint32_t level_ = 1;
  std::map<NodeId, std::uint32_t> known_levels_;  ///< By their last heartbeat.
};

}  // namespace firn::server
