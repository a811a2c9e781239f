#include "map_startup.h"

#include <algorithm>
#include <functional>
#include <map>
#include <utility>

#include "firn/base/refusal.h"
#include "firn/base/spelled.h"
#include "firn/cluster/map/until_led.h"
#include "firn/maintenance/owed_shards.h"
#include "firn/placement/map_change.h"
#include "firn/placement/map_lookup.h"

namespace firn::server {
namespace {

using Indexes = std::vector<DriveIndex>;

Task<metadata::MapRecord> read_or_create_map(const NodeServices& node) {
  auto recorded = co_await node.metadata.cluster_map();
  if (recorded || recorded.error().code != Errc::not_found) co_return recorded;
  const DrivePlan& plan = node.local_drives.plan();
  const Drives drives = node.drives.local();
  if (drives.size() != plan.drives) co_return refusal("the first start was interrupted: start again with all drives");
  std::vector<Uuid> uuids;
  for (const auto& [index, drive] : drives) uuids.push_back(drive->identity().drive);
  const auto metadata_drives = std::ranges::count(plan.places, true, &DrivePlan::Place::for_metadata);
  const auto first_of_them = plan.places.end() - metadata_drives;
  if (plan.shape.total() > first_of_them - plan.places.begin() ||
      !std::all_of(first_of_them, plan.places.end(), std::mem_fn(&DrivePlan::Place::for_metadata))) {
    co_return refusal("the first start was interrupted: start again with the same --drives and --metadata-drives");
  }
  auto first = first_map(plan.cluster, uuids, plan.shape, static_cast<std::size_t>(metadata_drives));
  CO_TRY(co_await node.metadata_node.raise_level());  // A new store begins at the newest feature level.
  CO_TRY(co_await node.metadata.put_cluster_map(first));
  co_return first;
}

Task<Indexes> find_replacements(const NodeServices& node, const metadata::MapRecord& map) {
  std::map<DriveIndex, Uuid> uuids;
  for (const auto& [index, drive] : node.drives.local()) uuids.emplace(index, drive->identity().drive);
  co_return co_await note_replacements(node.metadata, map, uuids);
}

void mark_in_or_out(MapChange& change, const metadata::MapRecord& map, const DriveTable& drives,
                    const Indexes& replaced) {
  for (const auto& recorded : map.drives) {
    const auto drive = drives.find(recorded.index);
    const bool replacement = std::ranges::find(replaced, recorded.index) != replaced.end();
    if (drive && replacement) change.replace(recorded.index, drive->identity().drive);
    if (!drive || drive->fenced() || replacement) {
      change.put_out(recorded.index);
    } else {
      change.put_in(recorded.index);
    }
  }
}

/// Drive failures before the MapKeeper started were not reported to it.
void mark_fenced_out(const NodeServices& node) {
  for (const auto& [index, drive] : node.drives.local()) {
    if (drive->fenced()) node.keeper.put_out(index, error(Errc::drive_out, "failed during startup"));
  }
}

Task<PendingDrives> start_machine_map(const NodeServices& node) {
  PendingDrives pending;
  CO_TRY_LET(const auto map, co_await read_or_create_map(node));
  CO_TRY_LET(pending.replaced, co_await find_replacements(node, map));
  CO_TRY(co_await node.keeper.start(
      map, [&](MapChange& change) { mark_in_or_out(change, map, node.drives, pending.replaced); }));
  node.events.set_keeper(&node.keeper);
  mark_fenced_out(node);
  co_return pending;
}

Result<> check_ownership(const NodeServices& node, const metadata::MapRecord& map) {
  for (const auto& recorded : map.drives) {
    const NodeId owner = node_of(recorded.domain);
    if (node.drives.find(recorded.index) == nullptr || owner == node.cluster->own()) continue;
    return refusal(node.local_drives.find_place(recorded.index)->path.string() + " is " + spelled(recorded.index) +
                   " of the cluster, which belongs to node " + std::to_string(owner.value));
  }
  return {};
}

Task<> record_replacements(const NodeServices& node, const Indexes& replaced) {
  return node.keeper.change([&node, &replaced](MapChange& change) {
    for (const auto index : replaced) {
      if (const auto drive = node.drives.find(index)) change.replace(index, drive->identity().drive);
    }
  });
}

Task<PendingDrives> start_cluster_map(const NodeServices& node) {
  const std::function<bool()> closing = [&node] { return node.state.closing(); };
  CO_TRY(co_await node.cluster->formation().await_map(node.metadata_node, closing));
  // This node's copy is as old as its drives, which may have been replaced while they were unmounted.
  const auto read_map = [&node] { return node.metadata.cluster_map(); };
  CO_TRY_LET(const auto map, co_await until_led<metadata::MapRecord>(read_map, closing));
  node.cluster->heartbeats().confirm_map(map.version);
  CO_TRY(check_ownership(node, map));
  PendingDrives pending;
  pending.assigned = node.local_drives.assign_unplaced(drives_of_node(map, node.cluster->own()), map);
  const auto find = [&] { return find_replacements(node, map); };
  CO_TRY_LET(pending.replaced, co_await until_led<Indexes>(find, closing));
  for (const auto index : pending.replaced) node.drives.set_replacing(index, true);
  CO_TRY(co_await node.keeper.start(map, [](MapChange&) {}));
  node.events.set_keeper(&node.keeper);
  if (auto newest = node.cluster->map()) node.keeper.note(*std::move(newest));  // It may have changed meanwhile.
  if (!pending.replaced.empty()) {
    const auto record = [&] { return record_replacements(node, pending.replaced); };
    CO_TRY(co_await until_led<Unit>(record, closing));
  }
  mark_fenced_out(node);
  co_return pending;
}

}  // namespace

Task<PendingDrives> start_map(const NodeServices& node) {
  return node.cluster ? start_cluster_map(node) : start_machine_map(node);
}

}  // namespace firn::server
