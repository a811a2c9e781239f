#include "firn/node/peers/shard_links.h"

#include <utility>

#include "firn/base/log.h"
#include "firn/node/resources/open_files.h"

namespace firn::server {

Result<> ShardLinks::start(const Uuid& cluster, const Drives& drives, volume::RemoteDrives::Events events) {
  auto server = volume::ShardServer::start(
      runtime_,
      {.identity = options_.identity(cluster),
       .host = options_.listen_host,
       .port = options_.shard_port(options_.own_address()),
       .drive_bytes_max = options_.shard_request_bytes_max,
       .answer_bytes_max = options_.shard_response_bytes_max,
       .connections_max = options_.shard_connections_max,
       .connections_needed = [this] { return shard_connections_for(roster_.size(), runtime_.io_threads()); }});
  if (!server) return std::move(server).error();
  shard_server_ = *std::move(server);
  for (const auto& [index, drive] : drives) serve(drive);
  auto remote = volume::RemoteDrives::make(runtime_, {.identity = options_.identity(cluster)}, std::move(events));
  if (!remote) return std::move(remote).error();
  remote_drives_ = *std::move(remote);
  reaching_ = remote_drives_.get();
  for (const NodeId id : roster_.others(options_.own())) add_peer(id);
  return {};
}

boost::asio::awaitable<void> ShardLinks::stop() {
  if (remote_drives_) {
    const auto stopped = co_await remote_drives_->stop();
    if (!stopped) log::warn("closing the links to other nodes: {}", stopped.error().detail);
  }
  if (!shard_server_) co_return;
  const auto stopped = co_await shard_server_->stop();
  if (!stopped) log::warn("closing the shard server: {}", stopped.error().detail);
}

void ShardLinks::serve(const std::shared_ptr<volume::Drive>& drive) {
  if (shard_server_) shard_server_->serve(drive, drive->identity().drive);
}

void ShardLinks::withdraw(DriveIndex drive) {
  if (shard_server_) shard_server_->withdraw(drive);
}

void ShardLinks::add_peer(NodeId id) {
  const auto node = roster_.find(id);
  if (auto* const drives = reaching_.load(); drives && node) drives->add({id, node->host, options_.shard_port(*node)});
}

void ShardLinks::remove_peer(NodeId id) {
  if (auto* const drives = reaching_.load()) drives->remove(id);
}

std::vector<volume::PeerStatus> ShardLinks::peers() const {
  const auto* const drives = reaching_.load();
  auto all = drives != nullptr ? drives->status() : std::vector<volume::PeerStatus>{};
  for (volume::PeerStatus& peer : all) {
    if (!peer.reachable || releases_.accepts(peer.node)) continue;
    peer.reachable = false;
    peer.why_not = "it runs a release without the cluster's feature level; upgrade it";
  }
  return all;
}

std::vector<NodeId> ShardLinks::gone_peers() const {
  std::vector<NodeId> gone;
  for (const auto& peer : peers()) {
    if (peer.gone) gone.push_back(peer.node);
  }
  return gone;
}

}  // namespace firn::server
