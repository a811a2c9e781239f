#pragma once

#include <boost/asio/steady_timer.hpp>
#include <chrono>
#include <string>
#include <vector>

#include "firn/base/gate.h"
#include "firn/cluster/health/stop_rules.h"
#include "firn/node/node.h"

namespace firn::server {
namespace health {
class Monitor;
}

/// Decides whether a cluster's node holds a rollout, and keeps that in its StopState. It does until the cluster has
/// been settled once since its start, and later only for a critical problem that no other node has.
///
/// Threads: `start` from the main thread, all else on io thread 0.
class RolloutGate {
 public:
  RolloutGate(Node& node, health::Monitor& monitor);

  void start();
  /// After the node has closed.
  boost::asio::awaitable<void> close();

 private:
  boost::asio::awaitable<void> run();
  boost::asio::awaitable<void> review();
  /// `problems` are those that only this node has.
  boost::asio::awaitable<StopVerdict> judge(const std::vector<HealthProblem>& problems, const Heartbeats& heartbeats);
  void publish(const StopVerdict& verdict, bool holds);

  Node& node_;
  health::Monitor& monitor_;
  Gate gate_;
  boost::asio::steady_timer pause_;
  bool was_settled_ = false;
  std::string logged_;
  std::chrono::steady_clock::time_point next_log_;
};

}  // namespace firn::server
