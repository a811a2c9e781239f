#pragma once

#include <memory>
#include <vector>

#include "firn/jobs/runner.h"
#include "firn/maintenance/maintenance.h"
#include "firn/node/services.h"
#include "firn/objects/store.h"

namespace firn::server {

class Reconciler;

/// The node's background jobs: the table of all jobs, their runner, and the state of repair and garbage collection.
///
/// Threads: io thread 0.
class BackgroundJobs {
 public:
  BackgroundJobs(const NodeServices& node, objects::Store& store);

  /// `leadership` is null on a standalone server, which is always the leader.
  void start(const Reconciler& reconciler, const Leadership* leadership);
  boost::asio::awaitable<void> stop();
  /// Starts or ends the jobs of the cluster's leader.
  void set_leader(bool leads);

  jobs::Runner& runner() { return runner_; }
  /// After `start`; from any thread.
  objects::Repair& repair() { return *repair_; }
  /// Null unless garbage collection runs on this node.
  objects::Maintenance* collection() { return leads_ ? collection_.get() : nullptr; }

 private:
  std::vector<jobs::Job> table();
  objects::MaintenanceContext context(const Leadership* leadership) const;

  const NodeServices& node_;
  objects::Store& store_;
  jobs::Runner runner_;
  std::unique_ptr<objects::Maintenance> collection_;
  std::unique_ptr<objects::Repair> repair_;
  bool leads_ = false;
};

}  // namespace firn::server
