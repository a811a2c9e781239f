#pragma once

#include <memory>

#include "firn/maintenance/maintenance.h"
#include "firn/node/services.h"
#include "firn/objects/store.h"

namespace firn::server {

class Reconciler;

/// Repair, which every node runs, and garbage collection, which the leader runs.
///
/// Threads: io thread 0.
class BackgroundJobs {
 public:
  BackgroundJobs(const NodeServices& node, objects::Store& store, const Reconciler& reconciler)
      : node_(node), store_(store), reconciler_(reconciler) {}

  // `leadership` is null on a single machine.
  void start_repair(const Leadership* leadership);
  void start_collection(const Leadership* leadership);
  boost::asio::awaitable<void> stop_collection();
  boost::asio::awaitable<void> stop();

  /// After `start_repair`; from any thread.
  objects::Repair& repair() { return *repair_; }
  /// Null unless garbage collection runs on this node.
  objects::Maintenance* collection() { return collection_.get(); }

 private:
  objects::MaintenanceContext context(const Leadership* leadership) const;

  const NodeServices& node_;
  objects::Store& store_;
  const Reconciler& reconciler_;
  std::unique_ptr<objects::Maintenance> collection_;
  std::unique_ptr<objects::Repair> repair_;
};

}  // namespace firn::server
