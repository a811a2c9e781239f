#include "health/metadata.h"

#include <fmt/format.h>

#include <algorithm>
#include <optional>
#include <set>

#include "firn/cluster/rebalance/codings.h"
#include "firn/config/config.h"
#include "firn/node/cluster.h"
#include "firn/node/drives/metadata_copies.h"
#include "firn/node/node.h"
#include "firn/placement/map_change.h"
#include "route.h"

namespace firn::server::health {
namespace {

constexpr std::string_view kNodeRemedy =
    "Bring back the failed drives of node {}, and restart it. "
    "If they are lost, first mount empty ones, and move 'meta' aside on its other drives.";

/// A drive that the operator has listed for metadata, and that the cluster map still has as a data drive.
std::optional<DriveIndex> find_unrecorded_metadata_drive(const NodeServices& node) {
  for (const DrivePlan::Place& place : node.local_drives.plan().places) {
    const auto* const record = find_drive(node.keeper.current(), place.index);
    if (place.for_metadata && record != nullptr && !record->for_metadata) return place.index;
  }
  return std::nullopt;
}

void check_metadata_drives(const Context& context, const std::string& subject, const std::set<DriveIndex>& members,
                           Findings& findings) {
  const NodeServices& node = context.node.services();
  const auto& unplaced = node.local_drives.plan().unplaced;
  if (const auto unused = std::ranges::find(unplaced, true, &DrivePlan::Place::for_metadata);
      unused != unplaced.end()) {
    const std::string path = unused->path.string();
    findings.add_with_remedy(
        "metadata_misplaced", subject,
        fmt::format("{}{} is in --metadata-drives, but is not a drive yet", path, context.on_node()),
        fmt::format("Run 'firn add-drive {}' on that node.", path));
    return;
  }
  const auto listed = static_cast<std::size_t>(
      std::ranges::count(node.local_drives.plan().places, true, &DrivePlan::Place::for_metadata));
  if (listed == 0) return;
  const bool records_roles =
      node.cluster != nullptr && node.metadata.applied_feature_level() >= metadata::kLevelOfMetadataDrives;
  if (const auto drive = find_unrecorded_metadata_drive(node); drive && !records_roles) {
    findings.add_with_remedy(
        "metadata_misplaced", subject,
        fmt::format("Drive {}{} is in --metadata-drives, but receives shards", drive_number(*drive), context.on_node()),
        node.cluster != nullptr ? "Upgrade all nodes, then run 'firn raise-level'."
                                : "List it in --drives. A standalone server keeps the roles of its first start.");
    return;
  }
  const auto slow = std::ranges::find_if(members, [&node](auto drive) { return !node.drives.is_for_metadata(drive); });
  if (slow == members.end()) return;
  std::string message = fmt::format("A copy of the metadata{} is on data drive {}, which delays every commit",
                                    context.on_node(), drive_number(*slow));
  if (listed >= count_metadata_copies(node, node.metadata_node.status()).wanted) {
    findings.add("metadata_misplaced", subject, std::move(message));
  } else {
    findings.add_with_remedy("metadata_misplaced", subject, std::move(message),
                             node.cluster != nullptr ? "Run 'firn add-drive DIRECTORY --metadata' on that node."
                                                     : "List all of the first start's drives in --metadata-drives.");
  }
}

}  // namespace

void check_own_metadata(const Context& context, const std::string& subject, Findings& findings) {
  const NodeServices& services = context.node.services();
  bool full = false, failed = false;
  std::optional<MetadataCopies> fewest;
  std::set<DriveIndex> members;
  for (const auto* const group : services.metadata_node.groups()) {
    const metadata::Node::Status status = group->status();
    full |= status.short_of_space;
    failed |= status.failed;
    members.insert(status.members.begin(), status.members.end());
    const MetadataCopies copies = count_metadata_copies(services, status);
    if (!fewest || copies.present < fewest->present) fewest = copies;
  }
  const std::string name = "The metadata" + context.on_node();
  if (full) findings.add("metadata_full", subject, name + " is out of space, and rejects requests that add data");
  if (failed) {
    findings.add_with_remedy("writes_rejected", subject, name + " has failed, and rejects changes until a restart",
                             subject.empty() ? "Bring back the failed drives, or mount empty ones. Then restart firnd."
                                             : fmt::format(kNodeRemedy, subject));
  }
  if (fewest && fewest->is_degraded()) {
    findings.add("metadata_degraded", subject,
                 fmt::format("{} has {} of {} copies", name, fewest->present, fewest->wanted));
  }
  check_metadata_drives(context, subject, members, findings);
}

void check_cluster_metadata(const Context& context, const PeerReports& peers, Findings& findings) {
  const NodeServices& services = context.node.services();
  if (services.cluster == nullptr) return;
  std::set<NodeId> stale = peers.stale_nodes();
  if (has_stale_metadata(services)) stale.insert(services.cluster->own());
  for (const NodeId node : stale) {
    findings.add("node_stale", std::to_string(node.value),
                 fmt::format("Node {} has stale metadata from before a recovery, so it does not serve", node.value));
  }
  const metadata::MapRecord& map = services.keeper.current();
  const erasure::Shape coding = shape_of(map);
  if (!outlasts_metadata(map, coding)) return;
  findings.add(
      "metadata_less_redundant", "",
      fmt::format("With {}, objects survive the loss of {}, but their metadata only of {}", config::to_string(coding),
                  count_of(data_tolerance(map, coding).drives, "drive"), metadata_tolerance(map).drives));
}

}  // namespace firn::server::health
