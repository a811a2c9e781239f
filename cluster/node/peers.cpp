#include "peers.h"

#include <chrono>
#include <utility>

#include "firn/base/log.h"
#include "firn/base/request_load.h"
#include "firn/base/spelled.h"
#include "firn/base/wait_on.h"
#include "firn/placement/map_lookup.h"

namespace firn::server {
namespace {

const auto kProcessStart = std::chrono::steady_clock::now();

}  // namespace

Result<> Peers::share_drives() {
  Cluster& cluster = *node_.cluster;
  wait_on(node_.runtime.io(0), node_.local_drives.measure(node_.drives.local()));
  cluster.heartbeats().on_hello([this](Hello& heartbeat) { describe(heartbeat); });
  cluster.formation().announce();
  return cluster.shards().start(cluster.formation().cluster(), node_.drives.local(),
                                {.drive_opened = [this](const volume::RemoteDrive& drive) { connect(drive); },
                                 .peer_changed = [this](const volume::PeerStatus& peer) { peer_changed(peer); }});
}

void Peers::connect(const volume::RemoteDrive& drive) {
  const auto index = drive.service->index();
  if (const auto map = node_.cluster->map(); map && is_anothers(*map, index, drive.node)) {
    log::warn("node {} offers {}, which belongs to another node", drive.node.value, spelled(index));
    return;
  }
  node_.drives.add_remote(drive);
  node_.volumes.connect(index, drive.service);
}

/// The drives of an unreachable node are disconnected, so writes prefer sets without them.
void Peers::peer_changed(const volume::PeerStatus& peer) {
  for (const auto& drive : node_.drives.remote_drives_of(peer.node)) {
    node_.volumes.connect(drive.service->index(), peer.reachable ? drive.service : nullptr);
  }
  node_.events.membership_changed();
}

void Peers::describe(Hello& heartbeat) const {
  auto* const store = store_.load();
  heartbeat.version = FIRN_VERSION;
  heartbeat.uptime_seconds = (std::chrono::steady_clock::now() - kProcessStart) / std::chrono::seconds(1);
  heartbeat.state = node_state(store != nullptr, node_.state.stop_phase());
  heartbeat.unsettled = node_.cluster->stops().unsettled;
  const auto now = std::chrono::steady_clock::now();
  heartbeat.busy = request_load().is_node_busy(now);
  if (node_.metadata_node.is_leader()) {
    heartbeat.busy = request_load().is_cluster_busy(now);
    const auto closed = node_.cluster->closed_drives().get(now);
    heartbeat.closed_drives.emplace(closed.begin(), closed.end());
  }
  heartbeat.history = node_.metadata_node.history();
  heartbeat.stale = has_stale_metadata(node_);
  heartbeat.writes_since = volumes_.oldest_write();
  for (const auto& peer : node_.cluster->shards().peers()) {
    if (!peer.reachable) heartbeat.unreached.push_back(peer.node);
  }
  if (const auto* mover = node_.events.mover()) heartbeat.moving_bytes_per_second = mover->progress().bytes_per_second;
  const auto* const repair = node_.events.repair();
  const auto repaired = repair ? repair->progress() : objects::Repair::Progress{};
  heartbeat.repairing_bytes_per_second = repaired.bytes_per_second;
  heartbeat.repairs_failing = repaired.extents_failing;
  if (store) {
    heartbeat.first_open_lease = node_.state.reported_lease(store->first_open_lease({}));
    for (metadata::GroupId group{1}; group.value < heartbeat.metadata_groups; ++group.value) {
      heartbeat.other_open_leases.push_back(node_.state.reported_lease(store->first_open_lease(group)));
    }
    for (metadata::GroupId group; group.value < heartbeat.metadata_groups; ++group.value) {
      heartbeat.reads_since.push_back(node_.state.reported_reads(store->reads_since(group)));
    }
  }
  node_.drives.describe(heartbeat);
}

boost::asio::awaitable<std::vector<Hello>> Peers::heartbeats() {
  auto responses = co_await node_.cluster->heartbeats().ask_all();
  std::vector<Hello> all;
  all.push_back(node_.cluster->heartbeats().hello(node_.cluster->own()));
  for (auto& [peer, response] : responses) {
    if (response && response->cluster == node_.local_drives.plan().cluster) all.push_back(*std::move(response));
  }
  co_return all;
}

}  // namespace firn::server
