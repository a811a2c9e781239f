#pragma once

#include <boost/asio/steady_timer.hpp>
#include <chrono>
#include <cstdint>
#include <functional>
#include <memory>
#include <set>
#include <vector>

#include "firn/base/runtime.h"
#include "firn/cluster/map/map_keeper.h"
#include "firn/cluster/membership/liveness.h"
#include "firn/maintenance/maintenance.h"

namespace firn::server {

/// The duties of the metadata leader: monitors the other nodes, marks drives out and in, and runs garbage collection.
///
/// Threads: io thread 0.
class Leadership {
 public:
  /// The interval between polls of the other nodes.
  static constexpr std::chrono::milliseconds kWatchPause{500};

  struct Parts {
    Runtime& runtime;
    MapKeeper& keeper;
    /// The current members of the cluster.
    std::function<std::vector<NodeId>()> roster;
    /// Called after each poll of the other nodes.
    std::function<boost::asio::awaitable<void>()> after_look = {};
    /// Called at the same interval on every node, leader or not.
    std::function<boost::asio::awaitable<void>()> always = {};
    std::function<bool()> leads;
    std::function<bool()> closing;
    /// The heartbeats of this node and of all members that respond.
    std::function<boost::asio::awaitable<std::vector<Hello>>()> hellos;
    /// The peers that count as down at once if they do not respond. If empty, only timeouts count.
    std::function<std::vector<NodeId>()> gone;
    /// Starts maintenance when this node becomes leader.
    std::function<objects::Maintenance*()> begin_maintenance;
    /// Called when this node loses leadership.
    std::function<boost::asio::awaitable<void>()> end_maintenance;
  };
  explicit Leadership(Parts parts) : parts_(std::move(parts)), pause_(parts_.runtime.io(0)) {}

  /// Until `closing`. Maintenance may run when it returns.
  boost::asio::awaitable<void> run();
  /// Polls immediately. Call it when a peer's state or the leader has changed.
  void wake();
  /// See Liveness. 0 unless this node is the leader and has had a heartbeat from every node.
  LeaseId first_open_lease(metadata::GroupId group = {}) const {
    return liveness_ ? liveness_->first_open_lease(group) : LeaseId{0};
  }
  /// The same, counting only nodes with a recent heartbeat.
  LeaseId first_open_lease_heard(metadata::GroupId group = {}) const {
    return liveness_ ? liveness_->first_open_lease_heard(group, std::chrono::steady_clock::now()) : LeaseId{0};
  }
  /// See Liveness. 0 unless this node is the leader.
  std::uint64_t reads_since(metadata::GroupId group) const {
    return liveness_ ? liveness_->reads_since(group, std::chrono::steady_clock::now()) : 0;
  }
  /// Whether the node serves clients and is not stopping.
  bool serves(NodeId node) const { return liveness_ && liveness_->stays(node, std::chrono::steady_clock::now()); }
  /// Whether this node, as leader, must repair for a node that does not repair its own drives.
  bool repairs_for(NodeId node) const {
    return liveness_ && !liveness_->repairs(node, std::chrono::steady_clock::now());
  }
  /// Whether some reachable nodes have long been partitioned from each other. No moves should start: sets that avoid
  /// one of these nodes would get shards on it.
  bool some_are_cut_off() const { return some_are_cut_off_; }
  /// The full and slow drives, as of the last poll. The map has sets without them, where that is possible.
  const std::set<DriveIndex>& closed_drives() const { return closed_; }

 private:
  boost::asio::awaitable<void> follow_leader();
  boost::asio::awaitable<void> watch_nodes(Liveness& liveness);
  Task<> carry_out(const Liveness::Changes& changes);
  Task<> close_drives(std::set<DriveIndex> closed);

  const Parts parts_;
  boost::asio::steady_timer pause_;
  bool woken_ = false;
  std::unique_ptr<Liveness> liveness_;  // Set only on the leader, like the next two.
  objects::Maintenance* maintenance_ = nullptr;
  bool some_are_cut_off_ = false;
  std::set<DriveIndex> closed_;
  std::uint64_t provided_version_ = 0;  // The last map that got sets avoiding `closed_`.
};

}  // namespace firn::server
