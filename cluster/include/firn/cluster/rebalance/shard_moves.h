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

/// The configuration entry that says that shards are on their way to the drive, which is swept when they are there.
std::string receiving_entry(DriveIndex drive);

/// What the node that leads does so that drives become as full as each other, and those that leave become empty: it
/// begins moves, gives up those that can't end, and has drives swept that shards have come to. Moving them is each
/// node's Mover's. What is on drives that stay away is given to others, where repair rebuilds it.
///
/// Threads: io thread 0.
/// Durability: all of it is in the map and in configuration entries, so whoever leads next goes on.
class ShardMoves {
 public:
  struct Parts {
    Runtime& runtime;
    metadata::Client& metadata;
    MapKeeper& keeper;
    /// What runs while this node leads; null when it does not.
    std::function<objects::Maintenance*()> maintenance;
    /// Whether the node answers clients, and stays.
    std::function<bool(NodeId)> serves;
    /// Of any node; null when it is not reached.
    std::function<std::shared_ptr<volume::DriveService>(DriveIndex)> find;
    /// How long drives are out when their shards are given up.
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

  /// This node leads from now on: what another did meanwhile is not known here.
  void begin() {
    receiving_known_ = false;
    absences_ = Absences(parts_.patience);
  }
  /// One look at the map, and what it asks for; without `may_begin`, nothing moves that does not yet. While this node
  /// leads. No shard moves to a `closed` drive.
  boost::asio::awaitable<void> look(bool may_begin, std::set<DriveIndex> closed = {});
  boost::asio::awaitable<void> stop();

 private:
  Task<> recall_receivers();
  Task<> move_shards(bool may_begin);
  /// And tells of each when it is new.
  const std::set<DriveIndex>& lost_drives(Absences::Time now);
  Task<> note_receivers(std::set<DriveIndex> drives);
  /// This node stops, or leads no longer.
  bool ends() const { return gate_.closed() || parts_.maintenance() == nullptr; }
  boost::asio::awaitable<void> give_up(std::vector<PlannedMove> moves);
  Task<> give_up(const PlannedMove& move);
  Task<> sweep_receivers();
  Task<> sweep_receiver(DriveIndex drive);

  const Parts parts_;
  Gate gate_;
  Absences absences_;
  Losses losses_;
  std::uint64_t level_version_ = 0;  // Of the last map with nothing to begin,
  Absences::Time level_until_;       // before this time.
  std::set<DriveIndex> lost_, closed_;
  std::set<DriveIndex> receiving_;  // With an entry: to be swept once nothing is on its way to them.
  bool receiving_known_ = false;
  bool giving_up_ = false;
};

}  // namespace firn::server
