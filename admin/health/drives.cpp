#include "health/drives.h"

#include <fmt/format.h>

#include <algorithm>
#include <string>
#include <utility>

#include "firn/node/cluster.h"
#include "firn/node/node.h"
#include "firn/placement/map_change.h"
#include "route.h"

namespace firn::server::health {
namespace {

NodeReport::Drive describe_own_drive(const NodeServices& services, DriveIndex index) {
  const DrivePlan::Place* const planned = services.local_drives.find_place(index);
  if (planned == nullptr) return {index, "", std::string(kNotNamed)};
  const DrivePlan::Place& place = *planned;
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
  const NodeServices& services = node.services();
  std::vector<NodeReport::Drive> drives;
  for (const DriveIndex index : drives_of_node(services.keeper.current(), node.cluster()->own())) {
    drives.push_back(describe_own_drive(services, index));
  }
  return drives;
}

DescribedDrive describe_drive(const Context& context, const PeerReports& peers, const volume::DriveEntry& drive) {
  const NodeServices& services = context.node.services();
  const NodeId owner = node_of(drive.domain);
  DescribedDrive described;
  if (services.cluster == nullptr || owner == services.cluster->own()) {
    NodeReport::Drive own = describe_own_drive(services, drive.index);
    described = {std::move(own.path), std::move(own.why)};
  } else if (const NodeReport::Drive* const reported = peers.find_drive(owner, drive.index)) {
    // The report may be older than the map.
    described = {reported->path, drive.state == volume::DriveState::in ? "" : reported->why};
  }
  if (described.path.empty() && !described.why.empty()) {
    described.remedy = "List its directory, or an empty one, in --drives or --metadata-drives. Then restart its firnd.";
  }
  if (drive.state == volume::DriveState::in || !described.why.empty()) return described;
  const bool is_cut_off = services.cluster != nullptr && !is_reachable(*services.cluster, owner);
  described.why = is_cut_off ? "its node is unreachable" : "it has not been taken back in yet";
  described.remedy = "Wait until its node serves it again. If this lasts, the log of that node has the cause.";
  return described;
}

void check_drives(const Context& context, const PeerReports& peers, Findings& findings) {
  const auto map = context.node.services().volumes.map();
  for (const auto& [index, entry] : map->drives) {
    const DescribedDrive drive = describe_drive(context, peers, entry);
    if (drive.why.empty()) continue;
    std::string text = fmt::format("Drive {} is out", drive_number(index));
    if (context.node.cluster() != nullptr) text += fmt::format(" on node {}", node_of(entry.domain).value);
    if (!drive.path.empty() && drive.why.find(drive.path) == std::string::npos) text += " (" + drive.path + ")";
    text += ": " + drive.why;
    if (drive.remedy.empty()) {
      findings.add("drive_out", std::to_string(drive_number(index)), std::move(text));
    } else {
      findings.add_with_remedy("drive_out", std::to_string(drive_number(index)), std::move(text), drive.remedy);
    }
  }
}

}  // namespace firn::server::health
