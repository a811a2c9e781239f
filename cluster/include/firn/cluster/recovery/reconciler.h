#pragma once

#include <atomic>
#include <chrono>
#include <functional>
#include <memory>
#include <optional>
#include <utility>
#include <vector>

#include "firn/base/gate.h"
#include "firn/base/runtime.h"
#include "firn/cluster/map/map_keeper.h"
#include "firn/cluster/membership/hello.h"
#include "firn/cluster/recovery/adoption.h"
#include "firn/cluster/recovery/census.h"
#include "firn/cluster/recovery/state.h"
#include "firn/maintenance/maintenance.h"
#include "firn/metadata/client.h"
#include "firn/volume/client.h"

namespace firn::server {

/// Brings restored or forced metadata into line with drives that may be newer: takes a census of the drives, adopts
/// shards where they are, recovers packed objects, waits for drives that may hold the rest, and queues what is still
/// missing for repair. It deletes nothing, and background deletion is paused until it is done. Runs on the leader.
///
/// Threads: io thread 0.
/// Durability: the state is a configuration entry and adoptions are map changes. A new leader takes a new census.
class Reconciler {
 public:
  using Drives = std::vector<std::shared_ptr<volume::DriveService>>;
  struct Parts {
    Runtime& runtime;
    metadata::Client& metadata;
    volume::Client& volumes;
    MapKeeper& keeper;
    /// A drive of any node; null when it is unreachable.
    std::function<std::shared_ptr<volume::DriveService>(DriveIndex)> find;
    /// A lease that this process holds in the metadata group.
    std::function<LeaseId(metadata::GroupId)> lease;
    std::function<bool()> leads;
    /// How long to wait for nodes that the map does not know, counted from the last census.
    std::chrono::milliseconds node_timeout;
    /// Recovers the objects that were packed in the lost time, and returns how many packs have too few shards on the
    /// drives. It stops early when its second argument returns true. May be empty if nothing packs.
    std::function<Task<std::size_t>(Drives, std::function<bool()>)> recover_packs = {};
  };
  explicit Reconciler(Parts parts) : parts_(std::move(parts)), gate_(parts_.runtime.io(0).get_executor()) {}

  /// Every node calls this before it serves, with the highest epoch on its drives. Brings the keeper's map up to date.
  /// While a reconciliation is pending, raises the sets' epochs so that those drives accept appends: an earlier restore
  /// of the same backup may have taken them further than this one. Idempotent.
  Task<> open(SetEpoch highest_on_drives);

  /// Also true between `begin` and the first `poll`, if the metadata was ever recovered.
  bool pending() const { return was_recovered(parts_.keeper.current()) && state_ != Reconciliation::done; }

  /// Resets the cached state when this node becomes leader.
  void begin();
  /// Takes the next step; long steps run in the background. The leader calls it periodically. Calls of `poll` and
  /// `readmit` must not overlap.
  Task<> poll();
  /// Adds the node's drives that the map does not know, if there are any, and restarts the reconciliation.
  Task<> readmit(Hello node);
  /// For a single machine: polls until the reconciliation is done.
  void start_polling();
  boost::asio::awaitable<void> stop();

 private:
  using Clock = std::chrono::steady_clock;
  /// The drives that are in. A census is valid while they stay the same.
  using Online = std::vector<std::pair<DriveIndex, Uuid>>;

  Online online() const;
  ShardGaps gaps(const metadata::MapRecord& map) const;
  Reconciliation next_state() const;
  Task<> record(Reconciliation state);
  void spawn(Task<> step);
  boost::asio::awaitable<void> run(Task<> step);
  boost::asio::awaitable<void> poll_until_done();
  bool interrupted() const { return cancelled_.load() || !parts_.leads(); }
  Task<> survey();
  Task<> queue_missing();

  const Parts parts_;
  Gate gate_;
  std::optional<Reconciliation> state_;  // As recorded; unset until it has been read.
  Online online_;
  std::optional<Census> census_;  // Covers `online_`. Set once its shards are adopted.
  Clock::time_point census_at_;
  std::size_t incomplete_packs_ = 0;  // Found together with `census_`.
  bool checked_ = false;              // Everything that is missing from `census_` is queued for repair.
  bool running_ = false;
  std::atomic<bool> cancelled_{false};  // The running step's result is out of date.
  Clock::time_point retry_at_;
};

/// The same context, except that it lets neither reclaim nor the orphan sweep delete while `reconciler` is pending.
objects::MaintenanceContext paused_by(const Reconciler& reconciler, objects::MaintenanceContext context);

}  // namespace firn::server
