#include "firn/node/drives/local_drives.h"

#include <algorithm>
#include <utility>

#include "firn/base/gather.h"
#include "firn/base/invariant.h"
#include "firn/base/log.h"
#include "firn/base/refusal.h"
#include "firn/base/spelled.h"
#include "firn/node/offline/changeover.h"
#include "firn/placement/map_lookup.h"
#include "firn/volume/drive_identity.h"

namespace firn::server {

Result<> LocalDrives::open_disk() {
  auto disk = volume::make_disk(parts_.runtime, parts_.options.disk);
  if (!disk) return std::move(disk).error();
  disk_ = *std::move(disk);
  return {};
}

Task<> LocalDrives::prepare_machine() {
  const auto found = co_await inspect(parts_.options.drives);
  CO_TRY_LET(plan_, plan_drives(found, parts_.options.erasure));
  if (plan_.metadata_is_lost) {
    co_return refusal(
        "these drives hold object data but no metadata: run `firn recover` with the same settings, or use empty "
        "directories");
  }
  CO_TRY(co_await format_planned());
  for (const auto& place : plan_.places) {
    if (place.action == DrivePlan::Action::without) warn_of_missing(place.index, why_missing(place));
  }
  co_return Unit{};
}

Task<> LocalDrives::prepare_node(Cluster& cluster, Changeover& changeover) {
  const auto found = co_await inspect(parts_.options.drives);
  CO_TRY_LET(plan_, co_await cluster.form(found, [this] { return parts_.state.closing(); }));
  // The standalone metadata would not include this node's future writes.
  CO_TRY(changeover.end());
  co_return co_await format_planned();
}

Task<> LocalDrives::format_planned() {
  for (const auto& place : plan_.places) {
    if (place.for_metadata) parts_.table.set_for_metadata(place.index);
  }
  CO_TRY_LET(const auto formatted, co_await format_drives(parts_.runtime, *disk_, plan_));
  for (const auto index : formatted) log::info("{} formatted: {}", spelled(index), find_place(index)->path.string());
  co_return Unit{};
}

volume::Drive::Options LocalDrives::drive_options() const {
  NodeEvents& events = parts_.events;
  volume::Drive::Options options;
  options.cluster = plan_.cluster;
  options.open_segments_max = parts_.options.open_segments_max;
  options.scrub_period = parts_.options.scrub_period;
  options.on_fenced = [&events](DriveIndex drive, const Error& why) { events.drive_failed(drive, why); };
  options.on_damaged = [&events](const volume::DamagedRecord& record) { return events.record_damaged(record); };
  return options;
}

Task<> LocalDrives::open_all() {
  CO_TRY_LET(const Drives opened, co_await open_drives(parts_.runtime, *disk_, plan_, drive_options()));
  parts_.table.add(opened);
  const std::size_t lost = plan_.places.size() - opened.size();
  const bool too_few = parts_.options.cluster ? opened.empty() : lost > plan_.shape.parity;
  if (!too_few) co_return Unit{};
  co_return client_error(Errc::durability_unavailable, "only " + std::to_string(opened.size()) + " of " +
                                                           std::to_string(plan_.places.size()) +
                                                           " drives could be opened; see the log for the cause");
}

boost::asio::awaitable<void> LocalDrives::close_all() {
  std::vector<Task<>> stops;
  const Drives open = parts_.table.local();
  for (const auto& [index, drive] : open) stops.push_back(drive->stop());
  const auto stopped = co_await gather(parts_.runtime, std::move(stops));
  for (const auto& result : stopped) {
    if (!result) log::warn("cannot close a drive: {} {}", to_string(result.error().code), result.error().detail);
  }
}

Task<Drives> LocalDrives::open_one(DrivePlan::Place place) {
  DrivePlan one{.cluster = plan_.cluster, .shape = plan_.shape, .drives = plan_.drives};
  one.places.push_back(std::move(place));
  CO_TRY(co_await format_drives(parts_.runtime, *disk_, one));
  auto options = drive_options();
  options.stopping = [this] { return parts_.state.closing(); };
  CO_TRY_LET(auto opened, co_await open_drives(parts_.runtime, *disk_, one, std::move(options)));
  if (opened.empty()) co_return denial(one.places[0].why);
  if (parts_.options.cluster) co_await measure(opened);
  parts_.table.add(opened);
  co_return opened;
}

Task<> LocalDrives::mark_for_metadata(const volume::Drive& drive) {
  CO_TRY(FIRN_INVARIANT(plan_.drives != 0));
  co_return co_await volume::rewrite_drive_count(*disk_, drive.directory(), drive.identity().drive, plan_.drives);
}

boost::asio::awaitable<void> LocalDrives::measure(Drives drives) {
  for (const auto& [index, drive] : drives) {
    const auto space = co_await disk_->space(drive->directory());
    parts_.table.set_capacity(index, space ? space->total_bytes : 0);
  }
}

boost::asio::awaitable<std::vector<FoundDirectory>> LocalDrives::inspect(
    std::vector<std::filesystem::path> directories) {
  auto found = co_await look_at_drives(parts_.runtime, *disk_, directories);
  for (FoundDirectory& directory : found) {
    directory.for_metadata = std::ranges::count(parts_.options.metadata_drives, directory.path) > 0;
  }
  co_return found;
}

boost::asio::awaitable<std::optional<Uuid>> LocalDrives::identify(std::filesystem::path directory) {
  const std::vector<std::filesystem::path> directories(1, directory);
  const auto found = co_await inspect(directories);
  co_return is_drive(found.front()) ? std::optional(found.front().inspection.identity->drive) : std::nullopt;
}

const DrivePlan::Place* LocalDrives::find_place(DriveIndex drive) const {
  const auto place = std::ranges::find(plan_.places, drive, &DrivePlan::Place::index);
  return place == plan_.places.end() ? nullptr : &*place;
}

void LocalDrives::add_place(DrivePlan::Place place) {
  if (place.for_metadata) parts_.table.set_for_metadata(place.index);
  std::erase_if(plan_.unplaced, [&place](const auto& each) { return each.path == place.path; });
  plan_.places.push_back(std::move(place));
}

void LocalDrives::remove_place(DriveIndex drive) {
  std::erase_if(plan_.places, [drive](const auto& place) { return place.index == drive; });
}

void LocalDrives::move_place(const DrivePlan::Place& place) {
  for (auto& each : plan_.places) {
    if (each.index == place.index) {
      each.path = place.path;
      each.added = place.added;
    } else if (each.path == place.path) {
      each.path.clear();  // The assignment was only a guess.
    }
  }
}

std::vector<DriveIndex> LocalDrives::assign_unplaced(const std::vector<DriveIndex>& drives,
                                                     const metadata::MapRecord& map) {
  std::vector<DriveIndex> assigned;
  for (const auto index : drives) {
    if (find_place(index) != nullptr) continue;
    const auto match =
        std::ranges::find(plan_.unplaced, find_drive(map, index)->for_metadata, &DrivePlan::Place::for_metadata);
    if (match == plan_.unplaced.end()) {
      log::warn("{} of this node is {}", spelled(index), kNotNamed);
      continue;
    }
    auto place = *match;
    log::info("{} is assigned to {}", place.path.string(), spelled(index));
    place.index = index;
    if (place.action == DrivePlan::Action::format) place.why = "empty; becomes its replacement once the node is up";
    place.action = DrivePlan::Action::without;
    add_place(std::move(place));
    assigned.push_back(index);
  }
  for (const auto& place : plan_.unplaced) {
    log::warn("{} is not a drive of this node: remove it from {}, or add it with firn add-drive", place.path.string(),
              place.for_metadata ? "--metadata-drives" : "--drives");
  }
  return assigned;
}

Task<> sweep_recovered_records(metadata::Client& metadata, Drives drives) {
  for (const auto& [index, drive] : drives) {
    const auto from = drive->stats().recovered_from;
    if (!from) continue;
    CO_TRY(co_await objects::sweep_again_from(metadata, index, *from));
    const auto noted = co_await drive->recovery_noted();
    // A full drive reports the recovery again at its next start, which is harmless.
    if (!noted && noted.code() != Errc::drive_full && !drive->fenced()) co_return noted;
  }
  co_return Unit{};
}

}  // namespace firn::server
