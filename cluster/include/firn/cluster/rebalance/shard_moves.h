#pragma once

#include <chrono>
#include <functional>
#include <memory>
#include <set>
#include <string>
#include <vector>

#include "firn/base/gate.h"
#include "firn/base/runtime.h"
#include "firn/cluster/map/map_keeper.h"
#include "firn/cluster/rebalance/absences.h"
#include "firn/cluster/rebalance/growth.h"
#include "firn/cluster/rebalance/losses.h"
#include "firn/maintenance/maintenance.h"
#include "firn/metadata/client.h"
#include "firn/volume/drive_service.h"

namespace firn::server {

/// The configuration entry that marks a drive as receiving shards. The drive is swept once they have arrived.
std::string receiving_entry(DriveIndex drive);

/// The leader's part of a rebalance, which evens out drive usage and empties draining drives. It starts moves, abandons
/// those that cannot finish, and schedules sweeps of drives that received shards. Each node's Mover copies the data.
/// The slots of lost drives are reassigned, and repair rebuilds their shards.
///
/// Threads: io thread 0. Durability: all state is in the map and in configuration entries, so a new leader can
/// continue.
class ShardMoves {
 public:
  struct Parts {
    Runtime& runtime;
    metadata::Client& metadata;
    MapKeeper& keeper;
    /// The leader's background work. Null on other nodes.
    std::function<objects::Maintenance*()> maintenance;
    /// Whether the node serves clients and is not stopping.
    std::function<bool(NodeId)> serves;
    /// Finds a drive on any node. Null if it is unreachable.
    std::function<std::shared_ptr<volume::DriveService>(DriveIndex)> find;
    /// The grace periods before drives that are out are declared lost.
    Absences::Patience patience = {};
  };
  explicit ShardMoves(Parts parts)
      : parts_(std::move(parts)),
        gate_(parts_.runtime.io(0).get_executor()),
        absences_(parts_.patience),
        losses_({.runtime = parts_.runtime,
                 .metadata = parts_.metadata,
                 .keeper = parts_.keeper,
                 .serves = parts_.serves,
                 .find = parts_.find}) {}

  /// Call on becoming leader. Resets the state that another leader may have made stale.
  void begin() {
    receiving_known_ = false;
    absences_ = Absences(parts_.patience);
  }
  /// Runs one pass over the map, on the leader only. Starts new moves only with `may_begin`. No shard moves to a
  /// `closed` drive.
  boost::asio::awaitable<void> look(bool may_begin, std::set<DriveIndex> closed = {});
  boost::asio::awaitable<void> stop();

 private:
  Task<> recall_receivers();
  Task<> move_shards(bool may_begin);
  /// Also logs each newly lost drive.
  const std::set<DriveIndex>& lost_drives(Absences::Time now);
  Task<> note_receivers(std::set<DriveIndex> drives);
  /// Whether this node is stopping or has lost leadership.
  bool ends() const { return gate_.closed() || parts_.maintenance() == nullptr; }
  boost::asio::awaitable<void> give_up(std::vector<PlannedMove> moves);
  Task<> give_up(const PlannedMove& move);
  Task<> sweep_receivers();
  Task<> sweep_receiver(DriveIndex drive);

  const Parts parts_;
  Gate gate_;
  Absences absences_;
  Losses losses_;
  std::uint64_t level_version_ = 0;  // The last map version that needed no new moves.
  Absences::Time level_until_;       // When that result expires.
  std::set<DriveIndex> lost_, closed_;
  std::set<DriveIndex> receiving_;  // Drives with an entry, to be swept once their incoming moves end.
  bool receiving_known_ = false;
  bool giving_up_ = false;
};

}  // namespace firn::server
