#pragma once

#include <memory>
#include <mutex>
#include <set>
#include <string_view>
#include <utility>
#include <vector>

#include "firn/base/gate.h"
#include "firn/base/metrics.h"
#include "firn/jobs/job.h"
#include "firn/jobs/status.h"

namespace firn::jobs {

class Worker;

/// Runs a node's background jobs, each in a coroutine of its own.
///
/// Threads: io thread 0, except `wake`. The runner must live until that thread has stopped.
/// Durability: only attempt numbers are stored, as entries of kind `job`. A job stores its own cursor if it needs one.
class Runner {
 public:
  Runner(Context context, MetricRegistry& registry);
  ~Runner();

  /// After `start`, the job starts at once if it is this node's. Everything its step uses must live until `stop`
  /// returns.
  void add(const Job& job);
  /// Starts the jobs of Scope::node. The others wait for the two calls below.
  void start();
  /// Losing a leadership does not wait for the running step: the step sees `Run::stopping`, and its
  /// fence becomes invalid when the next leader takes over.
  void set_cluster_leader(bool leads);
  void set_group_leader(metadata::GroupId group, bool leads);
  /// Asks all steps to return, and waits for them.
  boost::asio::awaitable<void> stop();

  /// Runs the job now if it is this node's, or again after its current step. Also ends a back-off. Returns false if
  /// there is no such job. From any thread.
  bool wake(std::string_view name);
  /// In the order in which the jobs were added; one row per metadata group for Scope::group_leader.
  std::vector<Status> snapshot() const;

 private:
  void set_active(Scope scope, metadata::GroupId group, bool active);

  const Context context_;
  MetricRegistry& registry_;
  Gate gate_;
  std::mutex mutex_;  // Held to change `workers_`, and to read it from another thread.
  std::vector<std::unique_ptr<Worker>> workers_;
  std::set<std::pair<Scope, metadata::GroupId>> active_;
};

}  // namespace firn::jobs
