// The checks of space, nodes, metadata and redundancy.
#include "health/storage.h"

#include <fmt/format.h>

#include <algorithm>
#include <functional>
#include <optional>
#include <set>

#include "firn/cluster/recovery/state.h"
#include "firn/node/background_jobs.h"
#include "firn/node/cluster.h"
#include "firn/node/drives/metadata_copies.h"
#include "firn/node/node.h"
#include "firn/placement/placement.h"
#include "route.h"

namespace firn::server::health {
namespace {

/// Counts the sets that lose more shards than their parity when the `failures` fullest values of `place` fail.
template <class Place>
std::size_t count_sets_at_risk(const volume::ClusterMap& map, std::size_t failures, Place place) {
  return static_cast<std::size_t>(std::ranges::count_if(map.sets, [&](const auto& each) {
    const volume::StripeSet& set = each.second;
    std::map<std::string, unsigned> shards;
    for (std::size_t shard = 0; shard < set.members.size(); ++shard) {
      const auto drive = map.drives.find(set.moves_from(static_cast<std::uint8_t>(shard)).value_or(set.members[shard]));
      if (drive != map.drives.end()) ++shards[place(drive->second)];
    }
    std::multiset<unsigned, std::greater<>> fullest;
    for (const auto& [name, count] : shards) fullest.insert(count);
    unsigned lost = 0;
    std::size_t failed = 0;
    for (auto count = fullest.begin(); count != fullest.end() && failed < failures; ++count, ++failed) lost += *count;
    return lost > set.shape.parity;
  }));
}

/// A failure is only considered if the store has enough drives, nodes or zones to tolerate it.
void check_placement(const Context& context, const volume::ClusterMap& map, Findings& findings) {
  const erasure::Shape shape = context.node.services().local_drives.plan().shape;
  const auto report = [&](const char* subject, std::size_t sets, const std::string& loss) {
    if (sets == 0) return;
    findings.add("placement_at_risk", subject,
                 fmt::format("{} would not survive the loss of {}", count_of(sets, "stripe set"), loss));
  };
  if (map.drives.size() >= shape.total()) {
    const auto drive_of = [](const volume::DriveEntry& drive) { return std::to_string(drive.index.value); };
    report("drives", count_sets_at_risk(map, shape.parity, drive_of), count_of(shape.parity, "drive"));
  }
  if (context.node.cluster() == nullptr) return;
  const auto check_domain = [&](const char* subject, std::string volume::DriveEntry::* domain, const char* loss) {
    std::set<std::string> all;
    for (const auto& [index, drive] : map.drives) all.insert(drive.*domain);
    if (all.contains("") || !domains_suffice(all.size(), shape)) return;
    report(subject, count_sets_at_risk(map, 1, std::mem_fn(domain)), loss);
  };
  check_domain("nodes", &volume::DriveEntry::domain, "a node");
  check_domain("zones", &volume::DriveEntry::zone, "a zone");
}

void check_objects(const StatusMetrics::Counts& counts, Findings& findings) {
  if (counts.unreadable > 0) {
    findings.add("objects_unreadable", "",
                 fmt::format("{} cannot be read, and {} would stay so with every drive in",
                             count_of(counts.unreadable, "object"), counts.lost));
  }
  if (const std::uint64_t objects = counts.below_full_redundancy; objects > 0) {
    findings.add("objects_degraded", "",
                 fmt::format("{} {} below full redundancy", count_of(objects, "object"), objects == 1 ? "is" : "are"));
  } else if (counts.queued_extents > 0) {
    findings.add("objects_degraded", "", "Shards are missing in " + count_of(counts.queued_extents, "extent"));
  }
}

void check_peers(const Cluster& cluster, metadata::Node& metadata, Findings& findings) {
  const auto peers = cluster.shards().peers();
  const auto nodes = cluster.roster().nodes();
  std::set<NodeId> unreachable;
  for (const NodeId node : nodes) {
    const auto peer = std::ranges::find(peers, node, &volume::PeerStatus::node);
    if (node == cluster.own() || (peer != peers.end() && peer->reachable)) continue;
    unreachable.insert(node);
    const std::string why = peer == peers.end() || peer->why_not.empty() ? "" : ": " + peer->why_not;
    findings.add("node_unreachable", std::to_string(node.value),
                 fmt::format("Node {} is unreachable from node {}{}", node.value, cluster.own().value, why));
  }
  const auto wanted = std::ssize(nodes) < 3 ? std::ssize(nodes)
                                            : std::ptrdiff_t(metadata::Node::ClusterOptions::voters_of(nodes.size()));
  auto fewest = wanted;
  for (const auto* const group : metadata.groups()) {
    const auto is_up = [&](const auto& member) { return member.voter && !unreachable.contains(member.node); };
    fewest = std::min(fewest, std::ranges::count_if(group->members(), is_up));
  }
  if (fewest < wanted) {
    findings.add("metadata_degraded", "", fmt::format("The metadata has {} of {} voters", fewest, wanted));
  }
}

/// Each node reports only its own clock, so that one wrong clock is one problem.
void check_clock(const Cluster& cluster, Findings& findings) {
  const auto others = cluster.heartbeats().clocks().ahead();
  const auto differing = std::ranges::count_if(
      others, [](const auto& other) { return std::chrono::abs(other.second) > ClockComparison::kApartMax; });
  if (2 * differing <= std::ssize(others)) return;
  findings.add(
      "clock_skew", std::to_string(cluster.own().value),
      fmt::format("The clock of node {} differs from most other nodes' by more than a minute", cluster.own().value));
}

void check_stops(const StopState& stops, const std::string& node, Findings& findings) {
  if (stops.is_probed && stops.holds_rollout && !stops.why_unsettled.empty()) {
    findings.add("rollout_held", node, fmt::format("Node {} holds the rollout: {}", node, stops.why_unsettled));
  }
  if (!stops.why_waiting.empty()) {
    findings.add("stop_waiting", node, fmt::format("Node {} waits to stop: {}", node, stops.why_waiting));
  }
}

void check_slow_drives(const Context& context, Findings& findings) {
  const DriveTable& drives = context.node.services().drives;
  for (const DriveIndex index : drives.closed()) {
    const auto drive = drives.find(index);
    if (!drive || !drives.condition(index).slow) continue;
    const std::string number = std::to_string(drive_number(index));
    findings.add("drive_slow", number,
                 fmt::format("Writes to drive {} ({}{}) stall, so new objects avoid it where they can", number,
                             drive->directory(), context.on_node()));
  }
}

void check_metadata_copies(const Context& context, const std::string& subject, Findings& findings) {
  const NodeServices& services = context.node.services();
  bool full = false, failed = false;
  std::optional<MetadataCopies> fewest;
  for (const auto* const group : services.metadata_node.groups()) {
    const metadata::Node::Status status = group->status();
    full |= status.short_of_space;
    failed |= status.failed;
    const MetadataCopies copies = count_metadata_copies(services, status);
    if (!fewest || copies.present < fewest->present) fewest = copies;
  }
  const std::string name = "The metadata" + context.on_node();
  if (full) findings.add("metadata_full", subject, name + " is out of space, and rejects requests that add data");
  if (failed) findings.add("writes_rejected", subject, name + " has failed, and rejects changes until a restart");
  if (fewest && fewest->is_degraded()) {
    findings.add("metadata_degraded", subject,
                 fmt::format("{} has {} of {} copies", name, fewest->present, fewest->wanted));
  }
}

}  // namespace

bool has_leader(const Node& node) {
  return std::ranges::all_of(node.services().metadata_node.groups(),
                             [](const auto* group) { return group->is_leader() || group->leader().value != 0; });
}

void check_redundancy(const Context& context, const Result<StatusMetrics::Counts>& counts, Findings& findings) {
  const auto map = context.node.services().volumes.map();
  if (!has_leader(context.node)) {
    findings.add("metadata_no_leader", "", "Requests fail because the metadata has no leader");
  }
  if (!context.node.write_quorum() && !context.node.services().events.metadata_failed()) {
    findings.add("writes_rejected", "", "Writes are rejected because too many drives are out");
  }
  check_placement(context, *map, findings);
  if (counts) {
    check_objects(*counts, findings);
  } else {
    findings.add("check_failed", "objects", "Cannot check the objects: " + describe_failure(counts.error()));
  }
}

Task<> check_node(const Context& context, Findings& findings) {
  Cluster* const cluster = context.node.cluster();
  const std::string subject = cluster == nullptr ? "" : std::to_string(cluster->own().value);
  check_metadata_copies(context, subject, findings);
  check_slow_drives(context, findings);
  if (context.node.state().keeps_orphans()) {
    findings.add("recovery_unfinished", "",
                 "A recovery is not finished, so orphans and the earlier metadata take space");
  }
  if (const auto failing = context.node.jobs().repair().progress().extents_failing; failing > 0) {
    findings.add("repair_failing", subject, "Repair fails for " + count_of(failing, "extent") + context.on_node());
  }
  if (cluster != nullptr) {
    check_peers(*cluster, context.node.services().metadata_node, findings);
    check_clock(*cluster, findings);
    check_stops(cluster->stops(), subject, findings);
  }
  co_return Unit{};
}

Task<> check_space(const Context& context, Findings& findings) {
  const NodeServices& services = context.node.services();
  const auto drives = services.drives.local();
  for (const auto& [index, drive] : drives) {
    if (drive->fenced() || !services.volumes.map()->is_in(index)) continue;
    CO_TRY_LET(const volume::DriveUsage usage, co_await drive->usage());
    const std::string number = std::to_string(drive_number(index));
    const std::string name = fmt::format("Drive {} ({}{})", number, drive->directory(), context.on_node());
    if (free_bytes(usage) == 0) {
      findings.add("drive_full", number, name + " is full");
    } else if (services.drives.condition(index).full) {
      findings.add("drive_nearly_full", number, name + " is almost full, so new objects avoid it where they can");
    } else if (free_bytes(usage) < usage.capacity_bytes / 10) {
      findings.add("drive_nearly_full", number, name + " is more than 90 % full");
    }
  }
  co_return Unit{};
}

Task<> check_reconciliation(const Context& context, Findings& findings) {
  const NodeServices& services = context.node.services();
  const metadata::MapRecord map = services.keeper.current();
  CO_TRY_LET(const Reconciliation state, co_await load_reconciliation(services.metadata, map));
  if (state != Reconciliation::done) {
    findings.add("reconciliation_pending", "",
                 "The recovered metadata is not yet reconciled with the drives, so missing shards may be unknown");
  }
  co_return Unit{};
}

}  // namespace firn::server::health
