#include "firn/admin/status_watch.h"

#include <algorithm>
#include <boost/asio/post.hpp>
#include <boost/asio/redirect_error.hpp>
#include <boost/asio/use_awaitable.hpp>
#include <functional>
#include <limits>
#include <utility>

#include "firn/base/wait_on.h"
#include "firn/cluster/health/availability.h"
#include "firn/metadata/unreadable.h"
#include "firn/node/background_jobs.h"
#include "firn/node/drives/space_budget.h"
#include "health/monitor.h"
#include "load/peer_figures.h"
#include "rollout_gate.h"
#include "space/trend.h"

namespace firn::server {
namespace {

/// Prometheus asks every 15 to 60 seconds.
constexpr std::chrono::seconds kPause = TrafficHistory::kInterval;
/// Repair's list may have millions; that it is long is all an operator needs to know.
constexpr std::size_t kQueuedCountedMax = 10'000;
/// Every node asks every drive of the cluster, so other nodes' drives are asked less often than its own.
constexpr std::chrono::seconds kRemoteSpacePause{60};
/// The usage takes one metadata read per bucket. This limits a node to ten reads a second on average.
constexpr std::chrono::milliseconds kUsagePausePerBucket{100};
constexpr NodeId kNoNode{std::numeric_limits<decltype(NodeId::value)>::max()};

StatusReading::Nodes nodes_of(const Cluster& cluster) {
  const auto peers = cluster.shards().peers();
  StatusReading::Nodes nodes{.clocks_apart_seconds = cluster.heartbeats().clocks().apart().count()};
  for (const NodeId node : cluster.roster().nodes()) {
    const auto peer = std::ranges::find(peers, node, &volume::PeerStatus::node);
    const bool reached = node == cluster.own() || (peer != peers.end() && peer->reachable);
    ++(reached ? nodes.reached : nodes.lost);
  }
  return nodes;
}

/// Blocks.
FileSystemNumbers number_file_systems(const DrivePlan& plan) {
  FileSystemNumbers numbers;
  const std::vector<FileSystem> all = file_systems_of(plan);
  for (std::size_t number = 0; number < all.size(); ++number) {
    for (const DrivePlan::Place& place : plan.places) {
      if (std::ranges::count(all[number].directories, place.path) > 0) numbers[place.index] = number;
    }
  }
  return numbers;
}

}  // namespace

StatusWatch::StatusWatch(Node& node, MetricRegistry& registry)
    : node_(node),
      registry_(registry),
      metrics_(registry),
      gate_(node.runtime().io(0).get_executor()),
      pause_(node.runtime().io(0)) {}

StatusWatch::~StatusWatch() = default;

health::Monitor& StatusWatch::monitor(const MountedServices& services) {
  health_ = std::make_unique<health::Monitor>(node_, services, summary_, registry_);
  boost::asio::post(node_.runtime().io(0), [this, &tables = services.tables] {
    node_.jobs().runner().add(space_trend_job(summary_, tables));
  });
  return *health_;
}

void StatusWatch::start() {
  spawn_quiet(node_.runtime().io(0), run());
  if (node_.cluster() == nullptr) return;
  boost::asio::post(node_.runtime().io(0), [this, &cluster = *node_.cluster()] {
    cluster.heartbeats().on_question([this](std::string_view question) { return answer_peer(question, traffic_); });
    node_.jobs().runner().add(load_share_job(cluster));
  });
  rollout_ = std::make_unique<RolloutGate>(node_, *health_);
  rollout_->start();
}

boost::asio::awaitable<void> StatusWatch::close() {
  pause_.cancel();
  co_await gate_.close();
  if (rollout_) co_await rollout_->close();
  if (health_) co_await health_->close();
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
    const auto status = group->status();
    reading.groups.push_back({.leads = leads,
                              .has_leader = leads || group->leader().value != 0,
                              .applied_index = status.applied_index,
                              .log_bytes = status.log_bytes});
  }
  if (const Cluster* const cluster = node_.cluster()) reading.nodes = nodes_of(*cluster);
  metrics_.show(reading);
  metrics_.show_process();
  if (reading.repair.extents_repaired > summary_.reading.repair.extents_repaired) summary_.last_repair = Clock::now();
  summary_.reading = std::move(reading);
  summary_.ready = node_.ready();
  summary_.write_quorum_shards = write_quorum_shards(node_.services().keeper.current());
  poll_spaces(*map);
  poll_metadata(summary_.reading);
  summary_.sets = summarize_sets(*map, healing_);
  health_->poll();
}

void StatusWatch::poll_metadata(const StatusReading& reading) {
  if (!std::ranges::all_of(reading.groups, &StatusReading::Group::has_leader)) {
    metrics_.show_counts(std::nullopt);
    metrics_.show_stored(std::nullopt);
    summary_.usage.reset();
    healing_.reset();
    schedule_ = {};  // Count as soon as there is a leader.
    usage_due_ = {};
  }
  if (!reading_usage_ && Clock::now() >= usage_due_ && gate_.enter()) {
    reading_usage_ = true;
    spawn_quiet(node_.runtime().io(0), ask_usage());  // close() waits at the gate.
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
    const volume::DriveStats stats = drive ? drive->stats() : volume::DriveStats{};
    drives.push_back({.index = place.index,
                      .in = map.is_in(place.index),
                      .well = drive && !drive->fenced(),
                      .damaged_records = stats.damaged_records,
                      .written_bytes = stats.appended_bytes,
                      .read_bytes = stats.read_bytes,
                      .path = drive ? drive->directory() : place.path.string()});
  }
  return drives;
}

void StatusWatch::poll_spaces(const volume::ClusterMap& map) {
  const bool remote_due = Clock::now() >= remote_spaces_due_;
  if (remote_due) remote_spaces_due_ = Clock::now() + kRemoteSpacePause;
  for (const auto& [index, entry] : map.drives) {
    const auto own = node_.services().drives.find(index);
    const auto drive = node_.services().drives.find_service(index);
    if (!drive || (own ? own->fenced() : !map.is_in(index))) {
      summary_.spaces.erase(index);
      continue;
    }
    const bool due = own || remote_due || !summary_.spaces.contains(index);
    if (!due || asked_.contains(drive.get()) || !gate_.enter()) continue;
    asked_.insert(drive.get());
    spawn_quiet(node_.runtime().io(0), ask_drive(index, drive));  // close() waits at the gate.
  }
  if (node_.cluster() == nullptr && file_systems_map_version_ != map.version && !reading_file_systems_ &&
      gate_.enter()) {
    reading_file_systems_ = true;
    spawn_quiet(node_.runtime().io(0), ask_file_systems(map.version));  // close() waits at the gate.
  }
  update_capacity();
}

boost::asio::awaitable<void> StatusWatch::ask_file_systems(std::uint64_t map_version) {
  const Gate::Pass pass(gate_);
  const DrivePlan plan = node_.services().local_drives.plan();
  const std::function<Result<FileSystemNumbers>()> work = [&plan] { return number_file_systems(plan); };
  auto numbers = co_await run_blocking(node_.runtime(), work);
  reading_file_systems_ = false;
  if (!numbers || node_.state().closing()) co_return;
  file_systems_ = *std::move(numbers);
  file_systems_map_version_ = map_version;
  update_capacity();
}

boost::asio::awaitable<void> StatusWatch::ask_drive(DriveIndex index, std::shared_ptr<volume::DriveService> drive) {
  const Gate::Pass pass(gate_);
  const auto usage = co_await drive->usage();
  asked_.erase(drive.get());
  if (node_.state().closing()) co_return;
  const auto own = node_.services().drives.find(index);
  if (usage && !(own && own->fenced())) {
    summary_.spaces[index] = *usage;
    if (own) {
      metrics_.show_space(index, *usage);
      node_.services().drives.raise_capacity(index, usage->capacity_bytes);
    }
  } else {
    summary_.spaces.erase(index);
  }
  if (asked_.empty()) update_capacity();
}

void StatusWatch::update_capacity() {
  if (node_.cluster() == nullptr && !file_systems_map_version_) return;
  const auto map = node_.services().volumes.map();
  summary_.capacity = capacity_of(*map, summary_.spaces, file_systems_, map->coding());
  node_.state().set_lacks_space(std::ranges::any_of(summary_.spaces, [&](const auto& each) {
    if (!map->is_in(each.first) || map->drives.at(each.first).for_metadata) return false;
    return is_nearly_full(each.second) || node_.services().drives.condition(each.first).full;
  }));
  metrics_.show_capacity(summary_.capacity);
}

boost::asio::awaitable<void> StatusWatch::ask_usage() {
  const Gate::Pass pass(gate_);
  auto usage = co_await count_usage(node_.services().metadata);
  reading_usage_ = false;
  metrics_.show_stored(usage ? std::optional(usage->totals) : std::nullopt);
  summary_.usage.reset();
  if (!usage) co_return;
  usage_due_ = usage->counted + kUsagePausePerBucket * usage->totals.buckets;
  summary_.usage = *std::move(usage);
}

boost::asio::awaitable<void> StatusWatch::ask_metadata(std::int64_t drives_out) {
  const Gate::Pass pass(gate_);
  const auto counts = co_await count(drives_out);
  counting_ = false;
  if (!counts) healing_.reset();
  metrics_.show_counts(counts ? std::optional(*counts) : std::nullopt);
  if (!node_.state().closing()) health_->set_counts(counts);
}

Task<StatusMetrics::Counts> StatusWatch::count(std::int64_t drives_out) {
  CO_TRY_LET(const auto queue, co_await node_.services().metadata.list_degraded(ExtentId{}, kQueuedCountedMax));
  healing_ = healing_drives(node_.services().keeper.current(), queue, kNoNode);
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
                                  .queued_extents = queue.size(),
                                  .more_are_unreadable = unreadable.more};
}

}  // namespace firn::server
