#pragma once

#include <atomic>
#include <chrono>
#include <memory>
#include <optional>

#include "firn/base/clock.h"
#include "firn/node/offline/changeover.h"
#include "firn/node/services.h"
#include "firn/objects/store.h"

namespace firn::server {

class BackgroundJobs;
class Controller;
class DriveChanges;
class Peers;
class Reconciler;
struct PendingDrives;

/// Everything below the gateway, on a single machine or on one node of a cluster. Owns the parts, and starts and stops
/// them in order.
///
/// Threads: `open`, `await_turn`, `leave` and `close` on the main thread, while the io threads run. The accessors from
/// any thread; all but `runtime`, `state`, `options`, `opened_metadata`, `cluster` and `ready` need a successful
/// `open`.
class Node {
 public:
  Node(Runtime& runtime, NodeOptions options);
  ~Node();

  /// Opens drives, metadata and the store, and starts the background work. After a failure everything is closed again.
  Result<> open();
  /// The gateway has begun to serve clients.
  void set_serving() { serving_ = true; }
  /// Turns unready, and waits up to `limit` until the cluster can do without this node. Before `leave`.
  void await_turn(std::chrono::seconds limit);
  /// Prepares a planned stop of a cluster's node while clients are still served: see Controller::depart.
  void leave();
  /// Waits for the background work, flushes and closes.
  void close();

  /// Clients are served, the metadata is readable, and no stop has begun.
  bool ready() const;
  bool write_quorum() const;

  Runtime& runtime() { return runtime_; }
  RunState& state() { return state_; }
  const NodeOptions& options() const { return options_; }
  /// Null until the metadata is open, which is long before `open` returns if there is no leader. On io thread 0.
  metadata::Node* opened_metadata() const { return opened_metadata_; }
  /// Null on a single machine.
  Cluster* cluster() const { return cluster_.get(); }
  /// The time of most nodes: see ClockComparison.
  const Clock& agreed_clock() const;
  /// Drives, metadata, volumes and the cluster map.
  const NodeServices& services() const { return *services_; }
  objects::Store& store() { return *store_; }
  BackgroundJobs& jobs() { return *jobs_; }
  DriveChanges& drive_changes() { return *drive_changes_; }
  /// Null on a single machine.
  Controller* controller() { return controller_.get(); }

 private:
  Result<> open_in_order();
  Result<> open_drives_and_metadata();
  void make_services();
  void make_reconciler();
  Task<> start_store();
  Task<> start_background(PendingDrives pending);
  boost::asio::awaitable<void> stop_background();

  // In the order in which they start.
  Runtime& runtime_;
  const NodeOptions options_;
  RunState state_;
  const std::unique_ptr<Cluster> cluster_;
  Changeover changeover_;
  DriveTable drives_;
  NodeEvents events_;
  LocalDrives local_drives_;
  std::unique_ptr<metadata::Node> metadata_;
  std::unique_ptr<volume::Client> volumes_;
  std::unique_ptr<MapKeeper> keeper_;
  std::optional<NodeServices> services_;
  std::unique_ptr<Peers> peers_;
  std::unique_ptr<objects::Store> store_;
  std::unique_ptr<Reconciler> reconciler_;
  std::unique_ptr<BackgroundJobs> jobs_;
  std::unique_ptr<DriveChanges> drive_changes_;
  std::unique_ptr<Controller> controller_;
  std::atomic<bool> serving_{false};
  std::atomic<metadata::Node*> opened_metadata_{nullptr};
};

}  // namespace firn::server
