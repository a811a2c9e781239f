#include "firn/node/events.h"

#include <unistd.h>

#include <algorithm>
#include <boost/asio/post.hpp>
#include <csignal>

#include "firn/base/log.h"
#include "firn/cluster/map/map_keeper.h"
#include "firn/cluster/membership/leadership.h"
#include "firn/cluster/rebalance/mover.h"
#include "firn/node/cluster.h"
#include "firn/node/drives/drive_table.h"

namespace firn::server {

metadata::Node::Events NodeEvents::metadata_events() {
  metadata::Node::Events events;
  events.drive_failed = [this](DriveIndex drive, const Error& why) {
    // The node has taken a slow drive out of the metadata itself. Its shards stay in use.
    if (why.code != Errc::drive_out || !drives_.condition(drive).slow) drive_failed(drive, why);
  };
  events.failed = [this](const Error& why) {
    metadata_failed_ = true;
    log::error("metadata accepts no more writes: {} {}", to_string(why.code), why.detail);
    if (cluster_) cluster_->formation().set_obstacle(why.detail);
  };
  if (cluster_) {
    events.map_changed = [this](const metadata::MapRecord& map) { map_changed(map); };
    events.leader_changed = [this](NodeId) { membership_changed(); };
  }
  return events;
}

void NodeEvents::drive_failed(DriveIndex drive, const Error& why) {
  // A remote drive is reported by its own node, and the leader detects a node that is down.
  const auto local = drives_.find(drive);
  if (cluster_ && !local) return;
  if (local && !failure_of(*local)) {
    const std::lock_guard lock(mutex_);
    failures_[drive] = {local, why.detail.empty() ? std::string(to_string(why.code)) : why.detail};
  }
  if (auto* keeper = keeper_.load()) keeper->put_out(drive, why);
}

std::optional<std::string> NodeEvents::failure_of(const volume::Drive& drive) const {
  const std::lock_guard lock(mutex_);
  const auto found = failures_.find(drive.identity().index);
  if (found == failures_.end() || found->second.first.lock().get() != &drive) return std::nullopt;
  return found->second.second;
}

bool NodeEvents::record_damaged(const volume::DamagedRecord& record) {
  auto* const repair = repair_.load();
  if (repair) repair->report(record);
  return repair != nullptr;
}

void NodeEvents::membership_changed() {
  boost::asio::post(runtime_.io(0), [this] {
    if (leadership_) leadership_->wake();
  });
}

void NodeEvents::map_changed(const metadata::MapRecord& map) {
  cluster_->map_is(map);
  if (auto* keeper = keeper_.load()) keeper->note(map);
  if (auto* mover = mover_.load()) mover->poke();
  if (auto* repair = repair_.load()) repair->poke();
  const auto self = std::ranges::find(map.nodes, cluster_->own(), &metadata::NodeRecord::node);
  if (self != map.nodes.end() && self->retired && !retired_.exchange(true)) {
    log::warn("this node is retired; shutting down");
    kill(getpid(), SIGTERM);
  }
}

}  // namespace firn::server
