#pragma once

#include <memory>
#include <vector>

#include "firn/cluster/membership/leadership.h"
#include "firn/cluster/rebalance/leaving.h"
#include "firn/cluster/rebalance/mover.h"
#include "firn/cluster/rebalance/shard_moves.h"
#include "firn/node/services.h"
#include "firn/objects/store.h"

namespace firn::server {

class BackgroundJobs;
class DriveChanges;
class GroupMembers;
class Peers;
class Reconciler;

/// The control plane of a cluster's node. Every node pulls the shards that move to its drives and manages the metadata
/// groups that it leads. The leader also watches the nodes, admits new ones and plans the rebalance.
///
/// Threads: io thread 0, except where noted.
/// Durability: keeps nothing itself. All decisions are in the cluster map, so the next leader continues them.
class Controller {
 public:
  struct Parts {
    const NodeServices& node;
    Peers& peers;
    objects::Store& store;
    Reconciler& reconciler;
    BackgroundJobs& jobs;
    DriveChanges& drive_changes;
  };
  explicit Controller(Parts parts);
  ~Controller();

  /// The control loop runs inside the node's gate, and ends when the node closes.
  void start();
  /// Stops the rebalance.
  boost::asio::awaitable<void> stop();
  /// Prepares a planned stop: transfers leadership, waits for the writes to this node's sets, then until its drives are
  /// marked out. Takes a few seconds at most.
  boost::asio::awaitable<void> depart();

  /// Moves all data off these drives, or off the node; with `undo` they receive data again.
  Task<> drain(Leaving leaving, bool undo);
  /// Removes drained drives, or a drained node, from the cluster for good.
  Task<> retire(Leaving leaving);

  const Leadership& leadership() const { return leadership_; }
  /// From any thread.
  Mover::Progress rebalance_progress() const { return mover_.progress(); }

 private:
  Leadership::Parts leadership_parts();
  ShardMoves::Parts shard_moves_parts();
  objects::Maintenance* begin_leading();
  boost::asio::awaitable<void> end_leading();
  boost::asio::awaitable<void> poll_as_leader();
  boost::asio::awaitable<void> poll_as_member();
  Task<> admit_joining_nodes();
  boost::asio::awaitable<void> await_writes();
  boost::asio::awaitable<void> await_drives_out();

  const Parts parts_;
  const NodeServices& node_;
  Leadership leadership_;
  ShardMoves moves_;
  Mover mover_;
  const std::unique_ptr<GroupMembers> groups_;
};

}  // namespace firn::server
