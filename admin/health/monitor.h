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
#include "health/peer_reports.h"

namespace firn::server::health {

/// Runs the checks and keeps the health list (docs/operations/health.md). Each check runs in a coroutine of its own,
/// so one that hangs delays no other, and it is not started twice.
///
/// Threads: io thread 0.
class Monitor {
 public:
  using Clock = std::chrono::steady_clock;

  Monitor(Node& node, const MountedServices& mounted, const ClusterSummary& summary, MetricRegistry& registry);

  /// Starts the checks whose period has passed, and updates the metric.
  void poll();
  void set_counts(Result<StatusMetrics::Counts> counts);
  const Result<StatusMetrics::Counts>& counts() const { return counts_; }
  void set_reports(const std::map<NodeId, Result<Hello>>& heartbeats) { peers_.update(heartbeats); }

  /// Starts the checks for a status request. Returns the deadline for `await_checks`.
  Clock::time_point refresh();
  boost::asio::awaitable<void> await_checks(Clock::time_point deadline);
  /// Adds the field `problems`, and what the list knows about each entry of `drives`.
  void describe(boost::json::object& status);
  /// The current message of a problem. Empty if it is not listed.
  std::string message_of(Code code, std::string_view subject);
  /// A problem with this code that one of this node's checks found in its last run.
  std::optional<Problem> find_own(Code code) const;

  /// After the node has closed, which ends the checks' requests.
  boost::asio::awaitable<void> close() { return gate_.close(); }

 private:
  struct Slot {
    const Check* check = nullptr;
    std::vector<Problem> problems = {};
    std::optional<Clock::time_point> running_since = {}, finished = {};
    std::string failure = {};  ///< The error of the last run.
    Clock::duration duration = {};
  };

  void start_checks(bool requested);
  boost::asio::awaitable<void> run(Slot& slot);
  boost::asio::awaitable<void> ask_peers();
  void wake_waiters();
  /// Also updates the metric and this node's report.
  std::vector<Problem> list(bool requested);

  const Context context_;
  Gate gate_;
  std::vector<Slot> slots_;
  std::vector<Gauge*> gauges_;  // One for each row of kCodes.
  std::set<boost::asio::steady_timer*> waiters_;
  Result<StatusMetrics::Counts> counts_;
  PeerReports peers_;
  std::optional<Clock::time_point> ask_peers_at_ = Clock::time_point();  // Unset during a call.
  std::vector<Problem> derived_;                                         // Found by the last `list` itself.
};

}  // namespace firn::server::health
