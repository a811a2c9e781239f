#include "firn/node/drives/drive_changes.h"

#include <algorithm>
#include <utility>
#include <vector>

#include "drives/replace_drive.h"
#include "firn/base/log.h"
#include "firn/base/refusal.h"
#include "firn/base/spelled.h"
#include "firn/cluster/map/until_led.h"
#include "firn/maintenance/owed_shards.h"
#include "firn/node/background_jobs.h"
#include "firn/placement/map_lookup.h"

namespace firn::server {
namespace {

using State = volume::DriveInspection::State;
using Paths = std::vector<std::filesystem::path>;

Error change_in_progress() {
  return client_error(Errc::conditional_request_conflict, "another drive is being replaced or added");
}

Result<> check_accessible(const FoundDirectory& found) {
  if (found.failure) return denial(found.path.string() + ": " + found.failure->detail);
  if (found.unmounted) return denial(found.path.string() + " is empty and, unlike the other drives, not mounted");
  return {};
}

Result<> check_directory(const FoundDirectory& found, const volume::DriveIdentity& expected) {
  if (auto accessible = check_accessible(found); !accessible) return accessible;
  const std::string path = found.path.string();
  if (found.inspection.state == State::foreign) return denial(path + " is not empty and is not a Firn drive");
  if (found.inspection.state == State::absent) return denial(path + " does not exist");
  if (found.inspection.state == State::empty) return {};
  const auto& identity = *found.inspection.identity;
  if (identity.cluster != expected.cluster) return denial(path + " is a drive of another cluster");
  if (identity.index != expected.index) return denial(path + " is " + spelled(identity.index) + " of this cluster");
  return {};
}

/// The map has this very drive marked in.
bool is_in_use(const metadata::MapRecord& map, const volume::DriveIdentity& identity) {
  const auto* recorded = find_drive(map, identity.index);
  return recorded != nullptr && !recorded->out && recorded->uuid == identity.drive;
}

Error no_such_drive(const NodeServices& node, DriveIndex index) {
  if (!node.cluster) return denial("there is no " + spelled(index));
  if (owner_of(node.keeper.current(), index) != node.cluster->own()) {
    return denial("this node has no " + spelled(index));
  }
  return denial(spelled(index) + " of this node is " + std::string(kNotNamed) +
                ": add its directory, or an empty replacement, to --drives and restart firnd");
}

/// The drives that the operator may have meant: "; missing: drive 2 (reason), …", or nothing.
std::string missing_drives(const NodeServices& node) {
  std::string missing;
  for (const auto index : drives_of_node(node.keeper.current(), node.cluster ? node.cluster->own() : NodeId{})) {
    const auto drive = node.drives.find(index);
    if (drive && !drive->fenced()) continue;
    const auto* place = node.local_drives.find_place(index);
    const std::string why = drive ? "failed" : place == nullptr ? std::string(kNotNamed) : place->why;
    missing += (missing.empty() ? "; missing: " : ", ") + spelled(index) + (why.empty() ? "" : " (" + why + ")");
  }
  return missing;
}

/// The directories of the other drives, then that of `place`. A directory is judged by how the others are mounted.
Result<Paths> directories_with(const NodeServices& node, const DrivePlan::Place& place) {
  Paths directories;
  for (const auto& other : node.local_drives.plan().places) {
    if (other.index == place.index || other.path.empty()) continue;
    if (other.path != place.path) {
      directories.push_back(other.path);
    } else if (node.drives.find(other.index)) {
      return denial(place.path.string() + " belongs to another drive");
    }
  }
  directories.push_back(place.path);
  return directories;
}

}  // namespace

Task<> DriveChanges::replace(DriveIndex drive, std::filesystem::path directory) {
  if (busy_) co_return change_in_progress();
  if (!node_.state.gate().enter()) co_return error(Errc::cancelled, "stopping");
  const Gate::Pass pass(node_.state.gate());
  busy_ = true;
  auto replaced = co_await exchange(drive, std::move(directory));
  busy_ = false;
  co_return replaced;
}

Task<> DriveChanges::exchange(DriveIndex index, std::filesystem::path directory) {
  LocalDrives& local = node_.local_drives;
  const auto* planned = local.find_place(index);
  if (planned == nullptr) co_return no_such_drive(node_, index);
  if (node_.cluster && is_anothers(node_.keeper.current(), index, node_.cluster->own())) {
    co_return denial(spelled(index) + " belongs to another node");
  }
  DrivePlan::Place place = *planned;
  if (!directory.empty()) place.path = config::absolute_directory(directory.native());
  if (place.path.empty()) co_return denial("this drive has no directory: specify one");
  CO_TRY_LET(const Paths directories, directories_with(node_, place));
  const auto found = co_await local.inspect(directories);
  const FoundDirectory& here = found.back();
  CO_TRY(check_directory(here, {.cluster = local.plan().cluster, .index = index}));
  const bool is_drive = here.inspection.state == State::drive;
  const auto before = node_.drives.find(index);
  const bool same = before && is_drive && here.inspection.identity->drive == before->identity().drive;
  // A drive that was marked out, and is healthy again, is reopened as it is.
  const bool returns = same && !is_in_use(node_.keeper.current(), before->identity());
  if (before && !before->fenced() && !returns) {
    const auto mounted = co_await local.identify(before->directory());
    if (mounted == before->identity().drive) {
      co_return denial(spelled(index) + " is in use and healthy" + missing_drives(node_));
    }
  }
  if (before && !same) CO_TRY(co_await check_not_needed(node_.metadata, node_.volumes, node_.drives, before));
  place.action = is_drive ? DrivePlan::Action::open : DrivePlan::Action::format;
  if (is_drive) place.added = was_added(here);
  node_.keeper.put_out(index, error(Errc::drive_out, "replaced by the operator"));
  CO_TRY(co_await node_.keeper.change([index](MapChange& change) { change.put_out(index); }));
  // A drive that only stalled, or lost its index, still has its copy of the metadata.
  const bool recovers = same && before->may_recover();
  if (before && !place.added && !recovers) node_.metadata_node.drive_failed(index);
  co_await close(index);
  local.move_place(place);
  co_return co_await open(std::move(place));
}

Task<> DriveChanges::add(std::filesystem::path directory, bool for_metadata) {
  if (!node_.cluster) co_return denial("Drives can be added only to a cluster.");
  CO_TRY(co_await check_reconciled(node_));
  if (busy_) co_return change_in_progress();
  if (!node_.state.gate().enter()) co_return error(Errc::cancelled, "stopping");
  const Gate::Pass pass(node_.state.gate());
  directory = config::absolute_directory(directory.native());
  Paths directories;
  for (const auto& place : node_.local_drives.plan().places) {
    if (place.path != directory) {
      if (!place.path.empty()) directories.push_back(place.path);
      continue;
    }
    if (!place.added || node_.drives.find(place.index)) co_return denial(directory.string() + " is a drive already");
    co_return co_await replace(place.index, {});  // An earlier attempt failed after the drive got its number.
  }
  directories.push_back(directory);
  const auto found = co_await node_.local_drives.inspect(directories);
  CO_TRY(check_accessible(found.back()));
  if (!is_empty(found.back())) co_return denial(directory.string() + " is not an empty directory");
  for_metadata |= found.back().for_metadata;
  if (for_metadata && node_.metadata.applied_feature_level() < metadata::kLevelOfMetadataDrives) {
    co_return client_error(Errc::feature_level_required, metadata::kMetadataDrivesNeedLevel);
  }
  busy_ = true;
  auto added = co_await open_added(std::move(directory), for_metadata);
  busy_ = false;
  co_return added;
}

Task<> DriveChanges::open_added(std::filesystem::path directory, bool for_metadata) {
  const NodeId own = node_.cluster->own();
  std::optional<DriveIndex> index;
  CO_TRY(co_await node_.keeper.change([&](MapChange& change) {
    index = change.add_drive(own);
    change.set_for_metadata(*index, for_metadata);
  }));
  DrivePlan::Place place{.index = *index,
                         .action = DrivePlan::Action::format,
                         .path = std::move(directory),
                         .added = true,
                         .for_metadata = for_metadata};
  node_.local_drives.add_place(place);
  log::info("{} added: {}", spelled(*index), place.path.string());
  co_return co_await open(std::move(place));
}

Task<> DriveChanges::open(DrivePlan::Place place) {
  CO_TRY_LET(const Drives opened, co_await node_.local_drives.open_one(place));
  const auto drive = opened.begin()->second;
  node_.volumes.connect(place.index, drive);
  if (node_.cluster) node_.cluster->shards().serve(drive);
  if (!place.added) node_.metadata_node.drive_returned(place.index, drive->directory());
  CO_TRY(co_await sweep_recovered_records(node_.metadata, opened));
  co_return co_await admit(place.index, drive->identity().drive);
}

/// Marks the drive in: at once if the map knows it, else when its missing shards are queued.
Task<> DriveChanges::admit(DriveIndex index, Uuid uuid) {
  const auto* const in_map = find_drive(node_.keeper.current(), index);
  if (in_map == nullptr) co_return error(Errc::internal, "the cluster map has no such drive");
  const metadata::DriveRecord recorded = *in_map;  // A copy: the map may change meanwhile.
  if (recorded.uuid == uuid) {
    CO_TRY_LET(const bool unfinished, co_await owes_its_list(node_.metadata, recorded));
    if (!unfinished) {
      co_await mark_in_and_repair(index);
      co_return Unit{};
    }
  }
  CO_TRY(co_await note_replacement(node_.metadata, index, uuid));
  node_.drives.set_replacing(index, true);
  CO_TRY(co_await node_.keeper.change([index, uuid](MapChange& change) { change.replace(index, uuid); }));
  finish_replacement(index);
  co_return Unit{};
}

void DriveChanges::finish_replacement(DriveIndex drive) { node_.state.spawn(queue_missing_shards(drive)); }

boost::asio::awaitable<void> DriveChanges::queue_missing_shards(DriveIndex drive) {
  const std::function<bool()> closing = [this] { return node_.state.closing(); };
  const auto done = co_await until_led<Unit>([&] { return settle_replacement(node_.metadata, drive, closing); },
                                             [&] { return !node_.cluster || closing(); });
  if (done.code() == Errc::cancelled) co_return;  // The next start resumes it.
  if (!done) {
    log::error("{}: cannot queue missing shards for repair: {} {}; the next start retries", spelled(drive),
               to_string(done.error().code), done.error().detail);
    co_return;
  }
  log::info("{}: missing shards queued for repair", spelled(drive));
  node_.drives.set_replacing(drive, false);
  co_await mark_in_and_repair(drive);
}

/// In this order, because repair skips the shards of drives that are out.
boost::asio::awaitable<void> DriveChanges::mark_in_and_repair(DriveIndex drive) {
  if (node_.cluster) co_return;  // The leader does both, once a heartbeat reports the drive as healthy.
  const auto in = co_await node_.keeper.change([drive](MapChange& change) { change.put_in(drive); });
  if (!in) {
    log::warn("cannot mark {} in, retrying: {} {}", spelled(drive), to_string(in.error().code), in.error().detail);
    node_.keeper.put_in(drive);
  }
  jobs_.collection()->drive_returned(drive);
  jobs_.repair().poke();
}

boost::asio::awaitable<void> DriveChanges::close(DriveIndex index) {
  const auto drive = node_.drives.find(index);
  if (!drive) co_return;
  node_.volumes.connect(index, nullptr);
  if (node_.cluster) node_.cluster->shards().withdraw(index);
  node_.drives.remove(index);
  // A failed drive cannot be flushed, but it is released all the same.
  if (const auto stopped = co_await drive->stop(); !stopped) {
    log::warn("closing {}: {}", spelled(index), stopped.error().detail);
  }
}

void DriveChanges::release_retired() {
  if (busy_) return;  // The change may concern one of them.
  const auto& map = node_.keeper.current();
  const auto self = std::ranges::find(map.nodes, node_.cluster->own(), &metadata::NodeRecord::node);
  if (self != map.nodes.end() && self->retired) return;  // The node shuts down, which closes all drives.
  std::vector<DrivePlan::Place> retired;
  for (const auto& place : node_.local_drives.plan().places) {
    if (was_retired(map, place.index)) retired.push_back(place);
  }
  for (const auto& place : retired) {
    // Another drive has to take over the metadata log and state first.
    if (!place.added && !node_.metadata_node.retire_drive(place.index)) continue;
    if (node_.state.gate().closed()) return;
    node_.local_drives.remove_place(place.index);
    node_.state.spawn(close_retired(place));  // Not awaited: a drive that hangs must not block the controller.
  }
}

boost::asio::awaitable<void> DriveChanges::close_retired(DrivePlan::Place place) {
  co_await close(place.index);
  log::info("{} is retired and closed: {}", spelled(place.index), place.path.string());
}

}  // namespace firn::server
