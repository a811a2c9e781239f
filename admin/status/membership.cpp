#include "status/membership.h"

#include <algorithm>

#include "firn/node/cluster.h"
#include "firn/node/drives/metadata_copies.h"
#include "firn/placement/map_change.h"
#include "status/drives.h"

namespace firn::server {
namespace {

void add_process(boost::json::value& node, const Hello& heartbeat) {
  if (heartbeat.stale) node.as_object()["stale"] = true;
  if (heartbeat.version.empty()) return;
  node.as_object()["version"] = heartbeat.version;
  node.as_object()["uptime_seconds"] = heartbeat.uptime_seconds;
}

}  // namespace

boost::json::array nodes_status(const Cluster& cluster, metadata::Node& metadata, const volume::ClusterMap& map,
                                const std::map<NodeId, Result<Hello>>& heartbeats) {
  const auto peers = cluster.shards().peers();
  const auto members = metadata.members();
  const auto clocks = cluster.heartbeats().clocks().ahead();
  boost::json::array nodes;
  for (const NodeId id : cluster.roster().nodes()) {
    const auto address = cluster.roster().find(id);
    if (!address) continue;
    const auto peer = std::ranges::find(peers, id, &volume::PeerStatus::node);
    const auto member = std::ranges::find(members, id, &metadata::Node::Member::node);
    std::string_view zone;
    std::uint64_t drives = 0, in = 0;
    for (const auto& [index, entry] : map.drives) {
      if (node_of(entry.domain) != id) continue;
      ++drives;
      zone = entry.zone;
      in += map.is_in(index) ? 1 : 0;
    }
    const char* state = id == cluster.own() ? "here" : peer != peers.end() && peer->reachable ? "reached" : "lost";
    nodes.push_back(boost::json::object{{"node", id.value},
                                        {"address", address->host + ":" + std::to_string(address->port)},
                                        {"zone", zone},
                                        {"state", state},
                                        {"why", peer == peers.end() ? std::string() : peer->why_not},
                                        {"votes", member != members.end() && member->voter},
                                        {"leads", metadata.leader() == id},
                                        {"drives", drives},
                                        {"drives_in", in}});
    if (id == cluster.own()) add_process(nodes.back(), cluster.heartbeats().hello(id));
    const auto heartbeat = heartbeats.find(id);
    if (heartbeat != heartbeats.end() && heartbeat->second) add_process(nodes.back(), *heartbeat->second);
    const auto clock = clocks.find(id);
    if (clock != clocks.end()) nodes.back().as_object()["clock_ahead_seconds"] = clock->second.count();
  }
  return nodes;
}

boost::json::object metadata_status(const NodeServices& node, const metadata::Node::Status& status) {
  return {{"log_set", status.log_set},
          {"drives", drive_numbers(status.members)},
          {"full_size", status.full_size && !count_metadata_copies(node, status).is_degraded()},
          {"short_of_space", status.short_of_space},
          {"failed", status.failed},
          {"feature_level", status.feature_level},
          {"applied_index", status.applied_index},
          {"persisted_index", status.persisted_index},
          {"log_bytes", status.log_bytes},
          {"copies_repaired", status.copies_repaired}};
}

boost::json::array groups_status(const NodeServices& node) {
  boost::json::array groups;
  for (const auto* const each : node.metadata_node.groups()) {
    auto group = metadata_status(node, each->status());
    group["group"] = groups.size();
    group["leader"] = each->leader().value;
    boost::json::array voters;
    for (const auto& member : each->members()) {
      if (member.voter) voters.emplace_back(member.node.value);
    }
    group["voters"] = std::move(voters);
    groups.push_back(std::move(group));
  }
  return groups;
}

}  // namespace firn::server
