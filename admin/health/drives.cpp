#include "health/drives.h"

#include <fmt/format.h>

#include <algorithm>
#include <string>

#include "firn/node/cluster.h"
#include "firn/node/node.h"
#include "firn/placement/map_change.h"
#include "route.h"

namespace firn::server::health {
namespace {

NodeReport::Drive describe_own_drive(const NodeServices& services, const DrivePlan::Place& place) {
  const auto open = services.drives.find(place.index);
  if (!open) return {place.index, place.path.string(), place.why.empty() ? "it is not open" : place.why};
  NodeReport::Drive drive{place.index, open->directory(), ""};
  if (open->fenced()) drive.why = services.events.failure_of(*open).value_or("it has failed");
  return drive;
}

bool is_reachable(const Cluster& cluster, NodeId node) {
  const auto peers = cluster.shards().peers();
  const auto peer = std::ranges::find(peers, node, &volume::PeerStatus::node);
  return node == cluster.own() || (peer != peers.end() && peer->reachable);
}

}  // namespace

std::vector<NodeReport::Drive> report_drives(const Node& node) {
  std::vector<NodeReport::Drive> drives;
  for (const DrivePlan::Place& place : node.services().local_drives.plan().places) {
    drives.push_back(describe_own_drive(node.services(), place));
  }
  return drives;
}

NodeReport::Drive describe_drive(const Context& context, const PeerReports& peers, const volume::DriveEntry& drive) {
  const NodeServices& services = context.node.services();
  const NodeId owner = node_of(drive.domain);
  NodeReport::Drive described{drive.index, "", ""};
  if (const DrivePlan::Place* const place = services.local_drives.find_place(drive.index)) {
    described = describe_own_drive(services, *place);
  } else if (const NodeReport::Drive* const reported = peers.find_drive(owner, drive.index)) {
    described = *reported;
    // The report may be older than the map.
    if (drive.state == volume::DriveState::in) described.why.clear();
  }
  if (drive.state == volume::DriveState::in || !described.why.empty()) return described;
  const bool is_cut_off = services.cluster != nullptr && !is_reachable(*services.cluster, owner);
  described.why = is_cut_off ? "its node is unreachable" : "it has not been taken back in yet";
  return described;
}

void check_drives(const Context& context, const PeerReports& peers, Findings& findings) {
  const auto map = context.node.services().volumes.map();
  for (const auto& [index, entry] : map->drives) {
    const NodeReport::Drive drive = describe_drive(context, peers, entry);
    if (drive.why.empty()) continue;
    std::string text = fmt::format("Drive {} is out", drive_number(index));
    if (context.node.cluster() != nullptr) text += fmt::format(" on node {}", node_of(entry.domain).value);
    if (!drive.path.empty() && drive.why.find(drive.path) == std::string::npos) text += " (" + drive.path + ")";
    findings.add("drive_out", std::to_string(drive_number(index)), text + ": " + drive.why);
  }
}

}  // namespace firn::server::health
