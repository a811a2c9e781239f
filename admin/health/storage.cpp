// The checks of space, nodes and redundancy.
#include "health/storage.h"

#include <fmt/format.h>

#include <algorithm>
#include <filesystem>
#include <functional>
#include <set>

#include "firn/cluster/recovery/state.h"
#include "firn/node/background_jobs.h"
#include "firn/node/cluster.h"
#include "firn/node/node.h"
#include "firn/placement/placement.h"
#include "health/metadata.h"
#include "route.h"

namespace firn::server::health {
namespace {

/// A compaction needs room for a second copy of what it rewrites, so the warning comes early.
constexpr std::uint64_t kMetadataDriveFreePercent = 40;

/// Whether the set loses more shards than its parity when the `failures` fullest values of `place` fail.
template <class Place>
bool is_at_risk(const volume::ClusterMap& map, const volume::StripeSet& set, std::size_t failures, Place place) {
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
}

/// A failure is only considered if the store has enough drives, nodes or zones to tolerate it. A set is judged by the
/// coding that the store had when the set was made.
void check_placement(const Context& context, const volume::ClusterMap& map, Findings& findings) {
  const erasure::Shape current = map.coding();
  const auto report = [&](const char* subject, const std::string& loss, auto at_risk) {
    const auto sets = std::ranges::count_if(map.sets, [&](const auto& each) {
      return at_risk(each.second, each.second.superseded ? each.second.shape : current);
    });
    if (sets == 0) return;
    findings.add("placement_at_risk", subject,
                 fmt::format("{} would not survive the loss of {}",
                             count_of(static_cast<std::uint64_t>(sets), "stripe set"), loss));
  };
  const auto drives = std::ranges::count_if(map.drives, [](const auto& each) { return !each.second.for_metadata; });
  const auto drive_of = [](const volume::DriveEntry& drive) { return std::to_string(drive.index.value); };
  report("drives", count_of(current.parity, "drive"), [&](const volume::StripeSet& set, erasure::Shape coding) {
    return drives >= coding.total() && is_at_risk(map, set, std::min(set.shape.parity, current.parity), drive_of);
  });
  if (context.node.cluster() == nullptr) return;
  const auto check_domain = [&](const char* subject, std::string volume::DriveEntry::* domain, const char* loss) {
    std::set<std::string> all;
    for (const auto& [index, drive] : map.drives) all.insert(drive.*domain);
    if (all.contains("")) return;
    report(subject, loss, [&](const volume::StripeSet& set, erasure::Shape coding) {
      return domains_suffice(all.size(), coding) && is_at_risk(map, set, 1, std::mem_fn(domain));
    });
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

/// The volume server's own figures cannot tell: its capacity shrinks as the metadata grows.
Task<> check_metadata_drive_space(const Context& context, DriveIndex index, std::string directory, Findings& findings) {
  const std::function<Result<std::filesystem::space_info>()> measure =
      [directory]() -> Result<std::filesystem::space_info> {
    std::error_code failure;
    const auto space = std::filesystem::space(directory, failure);
    if (failure) return error(Errc::io_error, directory + ": " + failure.message());
    return space;
  };
  CO_TRY_LET(const auto space, co_await run_blocking(context.node.runtime(), measure));
  const std::uint64_t usable = space.capacity - space.free + space.available;  // Without reserved blocks, as in df.
  if (space.available >= usable / 100 * kMetadataDriveFreePercent) co_return Unit{};
  const std::string number = std::to_string(drive_number(index));
  findings.add_with_remedy("drive_nearly_full", number,
                           fmt::format("Metadata drive {} ({}{}) is more than {} % full", number, directory,
                                       context.on_node(), 100 - kMetadataDriveFreePercent),
                           "Enlarge it, or lower --pack-after: it holds the small objects that are not packed yet.");
  co_return Unit{};
}

}  // namespace

bool has_leader(const Node& node) {
  return std::ranges::all_of(node.services().metadata_node.groups(),
                             [](const auto* group) { return group->is_leader() || group->leader().value != 0; });
}

void check_redundancy(const Context& context, const Result<StatusMetrics::Counts>& counts, Findings& findings) {
  const auto map = context.node.services().volumes.map();
  if (!has_leader(context.node)) {
    findings.add("metadata_no_leader", "",
                 "Requests fail because the metadata has no leader. Checks that read it wait for one");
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
  check_own_metadata(context, subject, findings);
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
    if (services.drives.is_for_metadata(index)) {
      CO_TRY(co_await check_metadata_drive_space(context, index, drive->directory(), findings));
      continue;
    }
    CO_TRY_LET(const volume::DriveUsage usage, co_await drive->usage());
    const std::string number = std::to_string(drive_number(index));
    const std::string name = fmt::format("Drive {} ({}{})", number, drive->directory(), context.on_node());
    if (free_bytes(usage) == 0) {
      findings.add("drive_full", number, name + " is full");
    } else if (services.drives.condition(index).full) {
      findings.add("drive_nearly_full", number, name + " is almost full, so new objects avoid it where they can");
    } else if (is_nearly_full(usage)) {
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
