#include "firn/node/drives/drives.h"

#include <unistd.h>

#include <cerrno>
#include <system_error>
#include <utility>

#include "drives/mount_points.h"
#include "firn/base/clock.h"
#include "firn/base/gather.h"
#include "firn/base/log.h"
#include "firn/base/random_bytes.h"
#include "firn/base/spelled.h"
#include "firn/node/drives/space_budget.h"

namespace firn::server {
namespace {

/// The metadata tier makes this on every drive before anything is acknowledged (docs/internals/formats/log-set.md).
constexpr std::string_view kMetadataMark = "meta/logset";
/// Its logs: docs/internals/formats/log.md, docs/internals/formats/raft-log.md.
constexpr std::string_view kSingleLog = "meta/log";
constexpr std::string_view kClusterLog = "meta/raft";

MetadataKind metadata_kind(const std::filesystem::path& drive) {
  std::error_code ignored;
  if (std::filesystem::exists(drive / kClusterLog, ignored)) return MetadataKind::cluster;
  return std::filesystem::exists(drive / kSingleLog, ignored) ? MetadataKind::single : MetadataKind::unknown;
}

/// Detects empty, unwritable directories: operators protect mount points that way (`chattr +i` also stops root). This
/// works without a drive to compare with, as when a machine boots with none of its disks.
void mark_unwritable(std::vector<FoundDirectory>& found) {
  for (auto& directory : found) {
    if (!is_empty(directory) || access(directory.path.c_str(), W_OK) == 0) continue;
    directory.failure = error(Errc::io_error, "empty, and can't be written to (" +
                                                  std::generic_category().message(errno) + "): is its disk mounted?");
  }
}

Task<DriveIndex> format_one(volume::Disk& disk, DrivePlan::Place& place, volume::DriveIdentity identity) {
  identity.drive = random_uuid();
  if (place.added) identity.drives = 0;
  identity.index = place.index;
  CO_TRY(co_await volume::Drive::format(disk, place.path.string(), identity));
  place.drive = identity.drive;
  co_return place.index;
}

/// Whether the error aborts startup instead of skipping the drive: another process has it, or its format is too new.
bool ends_the_start(Errc code) { return code == Errc::already_exists || code == Errc::unsupported_version; }

std::string explain(const DrivePlan::Place& place, const Error& failure) {
  if (failure.code == Errc::already_exists) return place.path.string() + " is in use by another process";
  if (failure.code == Errc::unsupported_version) return place.path.string() + " was written by a newer version of Firn";
  return place.path.string() + ": " + std::string(to_string(failure.code)) + " " + failure.detail;
}

}  // namespace

bool holds_metadata(const std::filesystem::path& drive) {
  std::error_code ignored;
  return std::filesystem::exists(drive / kMetadataMark, ignored);
}

boost::asio::awaitable<std::vector<FoundDirectory>> look_at_drives(Runtime& runtime, volume::Disk& disk,
                                                                   const std::vector<std::filesystem::path>& paths) {
  std::vector<Task<volume::DriveInspection>> tasks;
  for (const auto& path : paths) tasks.push_back(volume::Drive::inspect(disk, path.string()));
  auto inspections = co_await gather(runtime, std::move(tasks));
  std::vector<FoundDirectory> found;
  for (std::size_t i = 0; i < paths.size(); ++i) {
    FoundDirectory directory{.path = paths[i]};
    // A drive that timed out would block this thread too.
    const bool answers = inspections[i].code() != Errc::request_timeout;
    directory.has_metadata = answers && holds_metadata(paths[i]);
    if (directory.has_metadata) directory.metadata = metadata_kind(paths[i]);
    if (inspections[i]) {
      directory.inspection = *inspections[i];
    } else {
      directory.failure = inspections[i].error();
    }
    found.push_back(std::move(directory));
  }
  mark_unmounted(found);
  mark_unwritable(found);
  co_return found;
}

Task<std::vector<DriveIndex>> format_drives(Runtime& runtime, volume::Disk& disk, DrivePlan& plan) {
  std::function<Result<std::vector<FileSystem>>()> measure = [plan] { return file_systems_of(plan); };
  CO_TRY_LET(const auto file_systems, co_await run_blocking(runtime, std::move(measure)));
  if (plan.first_start) CO_TRY(check_free_space(file_systems));
  if (plan.cluster == Uuid{}) plan.cluster = random_uuid();
  volume::DriveIdentity identity{.cluster = plan.cluster,
                                 .shape = plan.shape,
                                 .drives = plan.drives,
                                 .created_unix_ms = system_clock_source().now_unix_ms()};
  std::vector<Task<DriveIndex>> tasks;
  for (auto& place : plan.places) {
    identity.segment_bytes = segment_bytes_on(file_systems, place.path);
    if (place.action == DrivePlan::Action::format) tasks.push_back(format_one(disk, place, identity));
  }
  std::vector<DriveIndex> formatted;
  for (auto& result : co_await gather(runtime, std::move(tasks))) {
    CO_TRY_LET(const DriveIndex index, std::move(result));
    for (auto& place : plan.places) {
      if (place.index == index) place.action = DrivePlan::Action::open;
    }
    formatted.push_back(index);
  }
  co_return formatted;
}

void warn_of_missing(DriveIndex drive, std::string_view why) {
  log::warn("{} is missing: {}; once it or an empty replacement is mounted, run firn replace-drive {}", spelled(drive),
            why, drive.value + 1);
}

Task<Drives> open_drives(Runtime& runtime, volume::Disk& disk, DrivePlan& plan, volume::Drive::Options options) {
  options.cluster = plan.cluster;
  std::vector<Task<std::shared_ptr<volume::Drive>>> tasks;
  std::vector<DrivePlan::Place*> opened;
  for (auto& place : plan.places) {
    if (place.action != DrivePlan::Action::open) continue;
    tasks.push_back(volume::Drive::open(runtime, disk, place.path.string(), options));
    opened.push_back(&place);
  }
  auto results = co_await gather(runtime, std::move(tasks));
  Drives drives;
  std::optional<Error> refusal;
  for (std::size_t i = 0; i < results.size(); ++i) {
    auto& place = *opened[i];
    // An index needs extra space while it opens. A shared volume may have that for only one at a time.
    if (results[i].code() == Errc::drive_full) {
      results[i] = co_await volume::Drive::open(runtime, disk, place.path.string(), options);
    }
    if (results[i]) {
      drives.emplace(place.index, *std::move(results[i]));
      continue;
    }
    place.why = explain(place, results[i].error());
    place.action = DrivePlan::Action::without;
    log::error("{}", place.why);
    if (ends_the_start(results[i].error().code)) refusal = client_error(results[i].error().code, place.why);
  }
  if (!refusal) co_return drives;
  for (const auto& [index, drive] : drives) {
    if (Result<> stopped = co_await drive->stop(); !stopped) log::error("{}", stopped.error().detail);
  }
  co_return *std::move(refusal);
}

}  // namespace firn::server
