#include "firn/node/offline/become_cluster.h"

#include <algorithm>
#include <memory>
#include <string>
#include <utility>

#include "firn/base/refusal.h"
#include "firn/base/running.h"
#include "firn/base/runtime.h"
#include "firn/base/spelled.h"
#include "firn/base/wait_on.h"
#include "firn/metadata/node.h"
#include "firn/node/drives/drive_plan.h"
#include "firn/node/drives/drives.h"
#include "firn/node/local_machine.h"
#include "firn/node/offline/changeover.h"
#include "firn/placement/map_lookup.h"
#include "firn/placement/placement.h"
#include "firn/volume/disk.h"
#include "metadata_options.h"
#include "offline/restore_mark.h"

namespace firn::server {
namespace {

using metadata::MapRecord;

Result<> check_nodes(erasure::Shape shape, std::size_t nodes) {
  if (domains_suffice(nodes, shape)) return {};
  return refusal("erasure coding " + config::to_string(shape) + " over " + std::to_string(nodes) +
                 " nodes would not tolerate a node failure: add more nodes");
}

/// Requires all drives: a missing one could return later with its standalone metadata.
Result<DrivePlan> plan_machine(const std::vector<FoundDirectory>& found, const config::Config& config) {
  auto plan = plan_drives(found, config.erasure);
  if (!plan) return plan;
  if (plan->first_start) return refusal("these drives hold no metadata: there is no standalone server to convert");
  for (const auto& place : plan->places) {
    if (place.action == DrivePlan::Action::open) continue;
    return refusal(spelled(place.index) + " is missing: list all drives, and bring back or replace the missing ones " +
                   "before converting the server");
  }
  if (auto enough = check_nodes(plan->shape, config.cluster->nodes.size()); !enough) return std::move(enough).error();
  return plan;
}

Result<> check_map(const MapRecord& map, const DrivePlan& plan) {
  for (const auto& drive : map.drives) {
    const auto place = std::ranges::find(plan.places, drive.index, &DrivePlan::Place::index);
    if (place != plan.places.end() && place->drive == drive.uuid && !drive.out) continue;
    return refusal(spelled(drive.index) +
                   " is out, or its replacement is not in use yet: start firnd as before, and wait " +
                   "until `firn status` shows all drives as in");
  }
  return map.drives.empty() ? Result<>(refusal("the server never completed its first start")) : Result<>();
}

/// The single machine's metadata, open and so locked against others.
Result<std::unique_ptr<metadata::Node>> open_single(Runtime& runtime, const DrivePlan& plan) {
  auto node = metadata::Node::open(runtime, machine_metadata(plan), {});
  if (node) return node;
  if (node.code() == Errc::already_exists) return refusal("firnd is running on these drives: stop it first");
  return refusal("the metadata can't be opened: " + node.error().detail);
}

/// The new metadata beside the old.
Result<> prepare_conversion(Runtime& runtime, const DrivePlan& plan, metadata::Node& single,
                            const config::Config::Cluster& cluster) {
  const auto backup = Changeover::folder(plan.places.front().path) / "backup";
  std::error_code code;
  for (const auto& place : plan.places) {
    if (!code) std::filesystem::create_directory(Changeover::folder(place.path), code);
  }
  if (code) return client_error(Errc::io_error, "cannot create a directory on the drives: " + code.message());
  if (auto written = wait_on(runtime.io(0), single.backup(backup)); !written) return written;
  const NodeId own{cluster.own};
  metadata::Node::ClusterOptions options{.local = node_metadata(plan), .node = own, .cluster = plan.cluster};
  options.groups = cluster.metadata_groups;
  for (auto& drive : options.local.drives) drive.directory = Changeover::folder(drive.directory);
  auto restored = metadata::Node::restore_cluster(runtime, std::move(options), backup, [own](MapRecord& map) {
    for (auto& drive : map.drives) drive.domain = domain_of(own);
  });
  std::filesystem::remove(backup, code);  // Any remainder is removed with the folder.
  return restored;
}

Result<> begin(Runtime& runtime, const DrivePlan& plan, Changeover& changeover,
               const config::Config::Cluster& cluster) {
  auto single = open_single(runtime, plan);
  if (!single) return std::move(single).error();
  const auto map = wait_on(runtime.io(0), (*single)->client().cluster_map());
  if (!map) return map.error();
  if (auto fits = check_map(*map, plan); !fits) return fits;
  if (auto done = changeover.discard(); !done) return done;
  if (auto done = prepare_conversion(runtime, plan, **single, cluster); !done) return done;
  (*single)->stop();
  // Its locks stay until the end of this function.
  return changeover.finish();
}

}  // namespace

Result<BecameNode> become_cluster(config::Config config) {
  if (!config.cluster) return refusal("--nodes is required: use the list that firnd will be started with");
  if (auto settled = config::settle_own_node(config, local_machine()); !settled) return std::move(settled).error();
  Changeover changeover(config.drives);
  if (auto locked = changeover.lock(); !locked) return std::move(locked).error();
  if (auto whole = RestoreMark(config.drives).refuse(); !whole) return std::move(whole).error();
  Runtime runtime(1);
  const auto disk = volume::make_disk(runtime, {.backend = volume::IoBackend::threads});
  if (!disk) return disk.error();
  const Running running(runtime);
  BecameNode became{.cluster = {},
                    .node = {config.cluster->own},
                    .nodes = config.cluster->nodes.size(),
                    .drives = config.drives.size()};
  if (changeover.state() == Changeover::State::decided) {
    if (auto done = changeover.finish(); !done) return std::move(done).error();
  }
  const bool finished = changeover.state() == Changeover::State::finished;
  const auto found = wait_on(runtime.io(0), look_at_drives(runtime, **disk, config.drives));
  if (finished) {
    for (const auto& directory : found) {
      if (directory.inspection.identity) became.cluster = directory.inspection.identity->cluster;
    }
    return became;
  }
  const auto plan = plan_machine(found, config);
  if (!plan) return plan.error();
  became.cluster = plan->cluster;
  if (auto begun = begin(runtime, *plan, changeover, *config.cluster); !begun) return std::move(begun).error();
  return became;
}

Result<> remain_single(const std::vector<std::filesystem::path>& drives) {
  Changeover changeover(drives);
  if (auto locked = changeover.lock(); !locked) return locked;
  return changeover.take_back();
}

}  // namespace firn::server
