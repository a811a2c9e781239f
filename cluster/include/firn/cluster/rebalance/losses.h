#pragma once

#include <chrono>
#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <set>

#include "firn/base/gate.h"
#include "firn/base/runtime.h"
#include "firn/cluster/map/map_keeper.h"
#include "firn/metadata/client.h"
#include "firn/volume/drive_service.h"

namespace firn::server {

/// The map for planning, in which the `lost` drives that are out count as draining.
metadata::MapRecord as_if_leaving(metadata::MapRecord map, const std::set<DriveIndex>& lost);

/// Sets that cannot be rebuilt until drives that are out return.
std::set<SetId> unreadable_sets(const metadata::MapRecord& map);

/// Whether the remaining drives can absorb the lost drives' data and stay usable, judging by their reported usage and
/// their sizes in the map.
bool have_room_for(const metadata::MapRecord& map, const std::set<DriveIndex>& lost,
                   const std::map<DriveIndex, std::uint64_t>& live_bytes);

/// Determines which shard slots of lost drives can be reassigned now. Runs concurrently with the leader's other work,
/// because it may query hung drives and read long lists.
///
/// One shard of a set at a time: the next only when repair has rebuilt that one. So if all return, as after a rack had
/// no power, no set is short of more than one.
/// Threads: io thread 0.
class Losses {
 public:
  using Time = std::chrono::steady_clock::time_point;
  struct Parts {
    Runtime& runtime;
    metadata::Client& metadata;
    MapKeeper& keeper;
    /// Whether the node serves clients and is not stopping.
    std::function<bool(NodeId)> serves;
    /// Finds a drive on any node. Null if it is unreachable.
    std::function<std::shared_ptr<volume::DriveService>(DriveIndex)> find;
  };
  explicit Losses(Parts parts) : parts_(std::move(parts)), gate_(parts_.runtime.io(0).get_executor()) {}

  /// Updates the lost drives. Returns true if there is a new result to plan with.
  bool look(const std::set<DriveIndex>& lost, Time now);
  /// The map as it is while nothing is known, or nothing can be done.
  metadata::MapRecord map_to_plan() const;
  /// The sets of that map whose moves must wait.
  std::set<SetId> held() const;
  /// Records that a slot of the set was reassigned.
  void given_up(SetId set) {
    waiting_.insert(set);
    given_up_.insert(set);
  }
  boost::asio::awaitable<void> stop() { return gate_.close(); }

 private:
  boost::asio::awaitable<void> study(std::set<DriveIndex> lost);
  Task<> forget_those_that_return(std::set<DriveIndex>& lost);
  boost::asio::awaitable<bool> others_have_room(const std::set<DriveIndex>& lost);
  Task<std::set<SetId>> sets_under_repair();

  const Parts parts_;
  Gate gate_;
  bool studying_ = false;
  bool news_ = false;
  std::set<DriveIndex> studied_;  // The lost drives of the last study.
  Time stale_at_{};
  std::set<DriveIndex> leave_;  // The subset to exclude from planning.
  std::set<SetId> waiting_;
  std::set<SetId> given_up_;  // Since the last study began, which may not have seen it.
};

}  // namespace firn::server
