#pragma once

#include <functional>
#include <map>
#include <memory>
#include <set>
#include <vector>

#include "drive.h"
#include "firn/base/clock.h"
#include "firn/cluster/map/map_keeper.h"
#include "firn/cluster/map/watched_volumes.h"
#include "firn/cluster/membership/leadership.h"
#include "firn/cluster/membership/roster.h"
#include "firn/cluster/rebalance/mover.h"
#include "firn/cluster/rebalance/shard_moves.h"
#include "firn/cluster/recovery/reconciler.h"
#include "firn/jobs/runner.h"
#include "firn/maintenance/maintenance.h"
#include "firn/objects/store.h"
#include "node_client.h"

namespace firn::simulation {

/// The environment that outlives node restarts.
struct Ground {
  Runtime& runtime;
  Network& network;
  LogGroup& log;
  Trace& trace;
  struct Place {
    std::unique_ptr<Drive> drive;
    NodeId owner;
    std::uint64_t capacity_bytes = 0;  ///< As the node reports it. 0: not reported.
  };
  std::vector<Place>& drives;
  std::function<void(DriveIndex, const ExtentId&)> removing;
  bool moves = false;  ///< The cluster grows and shrinks.
  bool zones = false;  ///< Nodes say where they stand.
};

/// One run of a node's process. Assembles the real store, volume client, MapKeeper and leader logic as server::Node
/// does, over simulated drives, network and log.
class Node {
 public:
  /// How long a node may take to notice that another one has gone or returned.
  static constexpr std::chrono::milliseconds kWatchPause{500};

  Node(const Ground& ground, NodeId id, std::uint64_t start);
  ~Node();

  /// Opens its drives and serves when it returns.
  Task<> open(const std::function<metadata::MapRecord()>& first_map);
  /// Announces a planned stop.
  void begin_to_leave() {
    if (stop_phase_ == server::StopPhase::none) stop_phase_ = server::StopPhase::closing;
  }
  /// Runs the steps before a planned stop, as far as possible.
  boost::asio::awaitable<void> leave();
  /// The node has no further effects. Call `bury` to wait for its pending work.
  void kill();
  boost::asio::awaitable<void> bury();

  NodeId id() const { return id_; }
  bool serving() const { return serving_ && log_.alive(); }
  bool alive() const { return log_.alive(); }
  objects::Store& store() { return *store_; }
  metadata::Client& metadata() { return client_; }
  volume::Client& volumes() { return *volumes_; }
  std::shared_ptr<volume::DriveService> service(DriveIndex drive) { return services_[drive]; }
  server::MapKeeper& keeper() { return *keeper_; }
  /// A drive that has come since this process started.
  void connect(DriveIndex drive);

  using Peers = std::function<std::vector<Node*>()>;
  void set_peers(Peers peers) { peers_ = std::move(peers); }
  server::Hello hello() const;

 private:
  using Map = metadata::MapRecord;
  void map_changed(const Map& map);
  Task<> note_gateway();
  void start_moves();
  void start_jobs();
  boost::asio::awaitable<void> grow();
  boost::asio::awaitable<void> reconcile();
  boost::asio::awaitable<void> tend_leases();
  boost::asio::awaitable<void> renew_leases();
  Task<> remove_left(DriveIndex drive, std::vector<volume::RecordKey> keys, SetEpoch until);
  std::unique_ptr<server::Leadership> make_leadership();
  boost::asio::awaitable<void> drive_lost(DriveIndex drive);
  Task<> settle_map(const std::function<Map()>& first_map);
  Task<> settle_replacements(std::vector<DriveIndex> replacements);
  boost::asio::awaitable<void> settle_replacement(DriveIndex drive);
  boost::asio::awaitable<std::vector<server::Hello>> ask_all();
  objects::MaintenanceContext maintenance_context();
  objects::Maintenance* begin_maintenance();
  boost::asio::awaitable<void> end_maintenance();
  void record_damaged(const volume::DamagedRecord& record);
  bool owns(DriveIndex drive) const;
  boost::asio::awaitable<void> watch_peers();
  void spawn(boost::asio::awaitable<void> work);

  const Ground ground_;
  const NodeId id_;
  const std::uint64_t start_;
  NodeLog log_;
  NodeClient client_;
  Peers peers_;
  std::map<DriveIndex, std::shared_ptr<volume::DriveService>> services_;
  std::map<DriveIndex, LeaseId> recovered_;
  std::set<DriveIndex> owing_;
  std::set<NodeId> unreached_;
  std::unique_ptr<server::WatchedVolumes> volumes_;
  std::unique_ptr<server::MapKeeper> keeper_;
  std::unique_ptr<objects::Store> store_;
  server::Roster roster_;
  std::unique_ptr<server::Mover> mover_;
  std::unique_ptr<server::ShardMoves> moves_;
  std::unique_ptr<server::Reconciler> reconciler_;
  std::unique_ptr<server::Leadership> leadership_;
  MetricRegistry metrics_;
  std::unique_ptr<jobs::Runner> jobs_;
  std::unique_ptr<objects::Maintenance> maintenance_;
  bool maintains_ = false;
  std::unique_ptr<objects::Repair> repair_;
  bool serving_ = false;
  server::StopPhase stop_phase_ = server::StopPhase::none;
  std::size_t under_way_ = 0;
};

}  // namespace firn::simulation
