#pragma once

#include <boost/asio/steady_timer.hpp>
#include <cstdint>
#include <memory>
#include <optional>
#include <set>

#include "firn/admin/cluster_summary.h"
#include "firn/admin/count_schedule.h"
#include "firn/admin/mounted_services.h"
#include "firn/admin/status_metrics.h"
#include "firn/admin/traffic_history.h"
#include "firn/base/gate.h"
#include "firn/node/node.h"

namespace firn::server {

class RolloutGate;

/// Polls the node every few seconds, so that a metrics scrape gets cached values and never waits.
///
/// Threads: `start` from the main thread, all else on io thread 0. Queries to drives and metadata are not awaited. A
/// hung query delays no other value, and is not repeated while it is pending.
class StatusWatch {
 public:
  StatusWatch(Node& node, MetricRegistry& registry);
  ~StatusWatch();

  /// Creates the monitor of the health list, which checks these services, and adds the job `space-trend`. Before
  /// `start`.
  health::Monitor& monitor(const MountedServices& services);

  /// Once the node is open. Ends when it begins to close.
  void start();
  /// After the node has closed, which ends what was asked.
  boost::asio::awaitable<void> close();

  const TrafficHistory& traffic() const { return traffic_; }
  const ClusterSummary& summary() const { return summary_; }

 private:
  using Clock = CountSchedule::Clock;
  boost::asio::awaitable<void> run();
  void look();
  std::vector<StatusReading::Drive> own_drives(const volume::ClusterMap& map);
  void poll_spaces(const volume::ClusterMap& map);
  boost::asio::awaitable<void> ask_drive(DriveIndex index, std::shared_ptr<volume::DriveService> drive);
  boost::asio::awaitable<void> ask_file_systems(std::uint64_t map_version);
  void update_capacity();
  void poll_metadata(const StatusReading& reading);
  boost::asio::awaitable<void> ask_usage();
  boost::asio::awaitable<void> ask_metadata(std::int64_t drives_out);
  Task<StatusMetrics::Counts> count(std::int64_t drives_out);

  Node& node_;
  MetricRegistry& registry_;
  std::unique_ptr<health::Monitor> health_;
  std::unique_ptr<RolloutGate> rollout_;  // Null on a single machine.
  StatusMetrics metrics_;
  TrafficHistory traffic_{gateway::s3_traffic()};
  Gate gate_;
  boost::asio::steady_timer pause_;
  ClusterSummary summary_;
  std::optional<std::set<DriveIndex>> healing_;  // Drives that wait for repair.
  std::set<const volume::DriveService*> asked_;  // Drives with a pending query.
  bool counting_ = false;                        // Metadata has not.
  bool reading_usage_ = false;
  bool reading_file_systems_ = false;
  FileSystemNumbers file_systems_;  // Empty in a cluster: a node knows only its own, and all must report one capacity.
  std::optional<std::uint64_t> file_systems_map_version_;
  CountSchedule schedule_;
  Clock::time_point remote_spaces_due_;
  Clock::time_point usage_due_;
};

}  // namespace firn::server
