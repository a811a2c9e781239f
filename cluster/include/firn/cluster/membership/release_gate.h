#pragma once

#include <atomic>
#include <cstdint>
#include <mutex>
#include <set>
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
    if (level > 1) raised_ = true;
  }

  /// Records the release of a heartbeat's sender. Errc::unsupported_version if it is too old for the feature level.
  Result<> admit(const Hello& hello) {
    const std::lock_guard lock(mutex_);
    if (hello.release >= kReleaseOfLevel2) {
      outdated_.erase(hello.node);
    } else {
      outdated_.insert(hello.node);
    }
    any_outdated_ = !outdated_.empty();
    if (!raised_ || hello.release >= kReleaseOfLevel2) return {};
    return client_error(Errc::unsupported_version,
                        "node " + std::to_string(hello.node.value) + " runs a release without feature level 2");
  }

  /// Whether the node's consensus messages are to be accepted.
  bool accepts(NodeId node) const {
    if (!raised_ || !any_outdated_) return true;
    const std::lock_guard lock(mutex_);
    return !outdated_.contains(node);
  }

 private:
  static constexpr std::uint32_t kReleaseOfLevel2 = 2;

  std::atomic<bool> raised_{false};
  std::atomic<bool> any_outdated_{false};  ///< Spares each message the mutex.
  mutable std::mutex mutex_;
  std::set<NodeId> outdated_;  ///< By their last heartbeat. Guarded by mutex_.
};

}  // namespace firn::server
