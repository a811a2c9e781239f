#include "firn/node/offline/restore.h"

#include <algorithm>
#include <memory>
#include <string>
#include <utility>

#include "firn/base/refusal.h"
#include "firn/base/running.h"
#include "firn/base/runtime.h"
#include "firn/base/try.h"
#include "firn/base/wait_on.h"
#include "firn/cluster/membership/forming.h"
#include "firn/config/config.h"
#include "firn/metadata/node.h"
#include "firn/node/drives/drive_plan.h"
#include "firn/node/drives/drives.h"
#include "firn/node/drives/node_plan.h"
#include "firn/node/offline/changeover.h"
#include "firn/placement/map_lookup.h"
#include "firn/volume/disk.h"
#include "firn/volume/drive_lock.h"
#include "metadata_options.h"
#include "offline/restore_mark.h"

namespace firn::server {
namespace {

Result<metadata::MapRecord> read_map(const std::filesystem::path& backup) {
  const auto summary = metadata::Node::inspect_backup(backup);
  if (!summary) return refusal(backup.string() + " is not a valid backup: " + summary.error().detail);
  if (summary->map.sets.empty()) return refusal(backup.string() + " is the backup of a cluster that never formed");
  return summary->map;
}

Result<> check_restored_directory(const FoundDirectory& found, const metadata::MapRecord& map) {
  const std::string path = found.path.string();
  if (found.failure) return refusal(path + ": " + found.failure->detail);
  if (found.unmounted) return refusal(path + " is empty and not mounted as the other drives are");
  if (found.has_metadata) {
    return refusal(path + " holds metadata, which a restore never overwrites: move " + path +
                   "/meta away on every drive");
  }
  if (is_drive(found) && found.inspection.identity->cluster != map.cluster) {
    return refusal(path + " is a drive of cluster " + to_string(found.inspection.identity->cluster) +
                   ", but the backup is from cluster " + to_string(map.cluster));
  }
  return {};
}

Result<DrivePlan> plan_restore(const std::vector<FoundDirectory>& found, const metadata::MapRecord& map) {
  if (found.size() != map.drives.size()) {
    return refusal("the cluster has " + std::to_string(map.drives.size()) + " drives and " +
                   std::to_string(found.size()) + " directories are configured: a restore needs all of them");
  }
  for (const auto& directory : found) {
    if (auto fits = check_restored_directory(directory, map); !fits) return std::move(fits).error();
  }
  const auto& set = map.sets.front();
  auto plan = plan_drives(found, erasure::Shape{set.data_shards, set.parity_shards});
  if (plan) plan->cluster = map.cluster;
  return plan;
}

/// The node that owns the formatted directories, or else `said`, the operator's choice.
Result<NodeId> find_node(const std::vector<FoundDirectory>& found, const metadata::MapRecord& map, NodeId said) {
  for (const auto& directory : found) {
    if (!is_drive(directory)) continue;
    const NodeId owner = owner_of(map, directory.inspection.identity->index);
    if (owner.value == 0) continue;  // Added after the backup.
    if (said.value != 0 && owner != said) {
      return refusal(directory.path.string() + " is a drive of node " + std::to_string(owner.value));
    }
    said = owner;
  }
  if (said.value != 0) return said;
  return refusal("this is a cluster backup: use --node to specify which node these drives belong to");
}

Result<DrivePlan> plan_node_restore(const std::vector<FoundDirectory>& found, const metadata::MapRecord& map,
                                    NodeId node) {
  for (const auto& directory : found) {
    if (auto fits = check_restored_directory(directory, map); !fits) return std::move(fits).error();
  }
  const auto& set = map.sets.front();
  const erasure::Shape shape{set.data_shards, set.parity_shards};
  auto survey = survey_drives(found, shape);
  if (!survey) return std::move(survey).error();
  survey->cluster = map.cluster;
  survey->shape = shape;
  survey->drives_total = static_cast<std::uint16_t>(map.drives.size());
  const auto in_map = drives_of_node(map, node);
  const auto formatted = own_drives(found).value_or(std::vector<DriveIndex>{});
  // All the node's drives may have been renewed since the backup.
  const bool are_newer = std::ranges::all_of(formatted, [&map](auto drive) { return drive.value >= next_drive(map); });
  if (!in_map.empty() && !are_newer && std::ranges::find_first_of(formatted, in_map) == formatted.end()) {
    return refusal("none of these drives belongs to node " + std::to_string(node.value) + " in the backup");
  }
  return plan_node(found, *survey, drives_after_recovery(formatted, found.size(), in_map));
}

/// Other failures to lock a drive are left to the later checks, which explain them.
Task<> check_server_stopped(volume::Disk& disk, const std::vector<FoundDirectory>& found) {
  for (const auto& directory : found) {
    if (!is_drive(directory)) continue;
    const auto lock = co_await volume::lock_drive(disk, directory.path.string());
    if (lock.code() == Errc::already_exists) co_return refusal("firnd is running on these drives: stop it first");
  }
  co_return Unit{};
}

Task<Restored> prepare_restore(Runtime& runtime, volume::Disk& disk, DrivePlan& plan) {
  CO_TRY_LET(const auto formatted, co_await format_drives(runtime, disk, plan));
  co_return Restored{plan.cluster, plan.shape, plan.places.size(), formatted.size(), {}};
}

Result<> restore_node(Runtime& runtime, const DrivePlan& plan, const RestoredNode& node,
                      const std::filesystem::path& backup) {
  metadata::Node::ClusterOptions options{.local = node_metadata(plan), .node = node.node, .cluster = plan.cluster};
  options.groups = node.metadata_groups;
  return metadata::Node::restore_cluster(runtime, std::move(options), backup);
}

}  // namespace

Result<Restored> restore_metadata(const std::vector<std::filesystem::path>& drives, const std::filesystem::path& backup,
                                  RestoredNode said) {
  const auto map = read_map(backup);
  if (!map) return map.error();
  Changeover changeover(drives);  // Its lock keeps a server from starting meanwhile.
  if (auto locked = changeover.lock(); !locked) return refusal("firnd is running on these drives: stop it first");
  const RestoreMark mark(drives);
  Runtime runtime(1);
  const auto disk = volume::make_disk(runtime, {.backend = volume::IoBackend::threads});
  if (!disk) return disk.error();
  const Running running(runtime);
  const auto found = wait_on(runtime.io(0), look_at_drives(runtime, **disk, drives));
  if (auto stopped = wait_on(runtime.io(0), check_server_stopped(**disk, found)); !stopped) return stopped.error();
  NodeId node;
  if (spans_nodes(*map)) {
    const auto settled = find_node(found, *map, said.node);
    if (!settled) return settled.error();
    node = said.node = *settled;
  } else if (said.metadata_groups != 1) {
    return refusal("the backup is from a standalone server, which has one metadata group");
  }
  auto plan = node.value == 0 ? plan_restore(found, *map) : plan_node_restore(found, *map, node);
  if (!plan) return std::move(plan).error();
  if (auto marked = mark.set(); !marked) return std::move(marked).error();
  auto restored = wait_on(runtime.io(0), prepare_restore(runtime, **disk, *plan));
  if (!restored) return restored;
  auto done = node.value == 0 ? metadata::Node::restore(runtime, machine_metadata(*plan), backup)
                              : restore_node(runtime, *plan, said, backup);
  if (done) done = mark.remove();
  if (!done) return std::move(done).error();
  restored->node = node;
  return restored;
}

Result<> back_up_stopped(const std::vector<std::filesystem::path>& drives, const std::filesystem::path& backup) {
  Runtime runtime(1);
  TRY_LET(const auto disk, volume::make_disk(runtime, {.backend = volume::IoBackend::threads}));
  const Running running(runtime);
  TRY_LET(const DrivePlan plan, plan_drives(wait_on(runtime.io(0), look_at_drives(runtime, *disk, drives)), {}));
  TRY_LET(const auto node, metadata::Node::open(runtime, machine_metadata(plan), {}));
  const Result<> written = wait_on(runtime.io(0), node->backup(backup));
  node->stop();
  return written;
}

Result<std::optional<Uuid>> cluster_of_drives(const std::vector<std::filesystem::path>& drives) {
  Runtime runtime(1);
  const auto disk = volume::make_disk(runtime, {.backend = volume::IoBackend::threads});
  if (!disk) return disk.error();
  const Running running(runtime);
  for (const auto& directory : wait_on(runtime.io(0), look_at_drives(runtime, **disk, drives))) {
    if (const auto& identity = directory.inspection.identity) return std::optional(identity->cluster);
  }
  return std::optional<Uuid>();
}

}  // namespace firn::server
