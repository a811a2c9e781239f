#include "firn/admin/status_watch.h"

#include <algorithm>
#include <boost/asio/redirect_error.hpp>
#include <boost/asio/use_awaitable.hpp>

#include "firn/base/wait_on.h"
#include "firn/metadata/unreadable.h"
#include "firn/node/background_jobs.h"

namespace firn::server {
namespace {

/// Prometheus asks every 15 to 60 seconds.
constexpr std::chrono::seconds kPause = TrafficHistory::kInterval;
/// Repair's list may have millions; that it is long is all an operator needs to know.
constexpr std::size_t kQueuedCountedMax = 10'000;

StatusReading::Nodes nodes_of(const Cluster& cluster) {
  const auto peers = cluster.peers();
  StatusReading::Nodes nodes{.clocks_apart_seconds = cluster.clocks().apart().count()};
  for (const NodeId node : cluster.roster().nodes()) {
    const auto peer = std::ranges::find(peers, node, &volume::PeerStatus::node);
    const bool reached = node == cluster.own() || (peer != peers.end() && peer->reachable);
    ++(reached ? nodes.reached : nodes.lost);
  }
  return nodes;
}

}  // namespace

StatusWatch::StatusWatch(Node& node, MetricRegistry& registry)
    : node_(node), metrics_(registry), gate_(node.runtime().io(0).get_executor()), pause_(node.runtime().io(0)) {}

void StatusWatch::start() { spawn_quiet(node_.runtime().io(0), run()); }

boost::asio::awaitable<void> StatusWatch::close() {
  pause_.cancel();
  co_await gate_.close();
}

boost::asio::awaitable<void> StatusWatch::run() {
  if (!gate_.enter()) co_return;
  const Gate::Pass pass(gate_);
  while (!node_.state().closing()) {
    traffic_.sample(system_clock_source().now_unix_ms(), Clock::now());
    look();
    boost::system::error_code ignored;
    pause_.expires_after(kPause);
    co_await pause_.async_wait(boost::asio::redirect_error(boost::asio::use_awaitable, ignored));
  }
}

void StatusWatch::look() {
  const auto map = node_.services().volumes.map();
  const std::size_t drives_in = server::drives_in(*map);
  StatusReading reading{.write_quorum = node_.write_quorum(),
                        .drives_in = static_cast<std::int64_t>(drives_in),
                        .drives_out = static_cast<std::int64_t>(map->drives.size() - drives_in),
                        .drives = own_drives(*map),
                        .repair = node_.jobs().repair().progress()};
  for (const auto* const group : node_.services().metadata_node.groups()) {
    const bool leads = group->is_leader();
    reading.groups.push_back({.leads = leads, .has_leader = leads || group->leader().value != 0});
  }
  if (const Cluster* const cluster = node_.cluster()) reading.nodes = nodes_of(*cluster);
  metrics_.show(reading);
  if (!std::ranges::all_of(reading.groups, &StatusReading::Group::has_leader)) {
    metrics_.show_counts(std::nullopt);
    schedule_ = {};  // Count as soon as there is a leader.
  }
  if (counting_ || !schedule_.is_due(Clock::now(), reading.drives_out) || !gate_.enter()) return;
  counting_ = true;
  spawn_quiet(node_.runtime().io(0), ask_metadata(reading.drives_out));  // close() waits at the gate.
}

std::vector<StatusReading::Drive> StatusWatch::own_drives(const volume::ClusterMap& map) {
  std::vector<StatusReading::Drive> drives;
  for (const auto& place : node_.services().local_drives.plan().places) {
    if (!map.drives.contains(place.index)) continue;
    const auto drive = node_.services().drives.find(place.index);
    const bool well = drive && !drive->fenced();
    drives.push_back({.index = place.index,
                      .in = map.is_in(place.index),
                      .well = well,
                      .damaged_records = drive ? drive->stats().damaged_records : 0});
    if (!well || asked_.contains(drive.get()) || !gate_.enter()) continue;
    asked_.insert(drive.get());
    spawn_quiet(node_.runtime().io(0), ask_drive(place.index, drive));  // close() waits at the gate.
  }
  return drives;
}

boost::asio::awaitable<void> StatusWatch::ask_drive(DriveIndex index, std::shared_ptr<volume::Drive> drive) {
  const Gate::Pass pass(gate_);
  const auto usage = co_await drive->usage();
  if (usage && !drive->fenced()) metrics_.show_space(index, *usage);
  asked_.erase(drive.get());
}

boost::asio::awaitable<void> StatusWatch::ask_metadata(std::int64_t drives_out) {
  const Gate::Pass pass(gate_);
  const auto counts = co_await count(drives_out);
  counting_ = false;
  metrics_.show_counts(counts ? std::optional(*counts) : std::nullopt);
}

Task<StatusMetrics::Counts> StatusWatch::count(std::int64_t drives_out) {
  CO_TRY_LET(const auto queue, co_await node_.services().metadata.list_degraded(ExtentId{}, kQueuedCountedMax));
  const auto begun = Clock::now();  // Only now: a leader was waited for before.
  CO_TRY_LET(const auto degraded, co_await node_.services().metadata.count_below_full_redundancy());
  metadata::UnreadableCount unreadable;
  if (degraded > 0) {  // Every unreadable object is one of these.
    CO_TRY_LET(unreadable, co_await metadata::count_unreadable(node_.runtime(), node_.services().metadata_node));
  }
  // A count of few rows is cheap, even if it was slow on a busy machine: repeat it on every poll.
  schedule_ = {};
  if (degraded >= kQueuedCountedMax || queue.size() >= kQueuedCountedMax) {
    schedule_.counted(begun, Clock::now(), drives_out);
  }
  co_return StatusMetrics::Counts{.below_full_redundancy = degraded,
                                  .unreadable = unreadable.objects,
                                  .lost = unreadable.lost,
                                  .queued_extents = queue.size()};
}

}  // namespace firn::server
