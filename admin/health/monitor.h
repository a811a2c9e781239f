#pragma once

#include <boost/asio/steady_timer.hpp>
#include <boost/json/object.hpp>
#include <chrono>
#include <optional>
#include <set>
#include <vector>

#include "firn/admin/status_metrics.h"
#include "firn/base/gate.h"
#include "health/checks.h"

namespace firn::server::health {

/// Runs the checks and keeps the health list (docs/operations/health.md). Each check runs in a coroutine of its own,
/// so one that hangs delays no other, and it is not started twice.
///
/// Threads: io thread 0.
class Monitor {
 public:
  using Clock = std::chrono::steady_clock;

  Monitor(Node& node, const MountedServices& mounted, MetricRegistry& registry);

  /// Starts the checks whose period has passed, and updates the metric.
  void poll();
  void set_counts(Result<StatusMetrics::Counts> counts);

  /// Starts the checks for a status request. Returns the deadline for `await_checks`.
  Clock::time_point refresh();
  boost::asio::awaitable<void> await_checks(Clock::time_point deadline);
  /// Adds the field `problems`.
  void describe(boost::json::object& status);

  /// After the node has closed, which ends the checks' requests.
  boost::asio::awaitable<void> close() { return gate_.close(); }

 private:
  struct Slot {
    const Check* check = nullptr;
    std::vector<Problem> problems = {};
    std::optional<Clock::time_point> running_since = {}, finished = {};
    std::string failure = {};  ///< Of the last run.
  };

  void start_checks(bool requested);
  boost::asio::awaitable<void> run(Slot& slot);
  void wake_waiters();
  /// Also updates the metric.
  std::vector<Problem> list(bool requested);

  const Context context_;
  Gate gate_;
  std::vector<Slot> slots_;
  std::vector<Gauge*> gauges_;  // One for each row of kCodes.
  std::set<boost::asio::steady_timer*> waiters_;
  Result<StatusMetrics::Counts> counts_;
  std::vector<Problem> derived_;  // Found by the last `list` itself.
};

}  // namespace firn::server::health
