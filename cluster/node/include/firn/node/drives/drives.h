#pragma once

#include <filesystem>
#include <map>
#include <memory>
#include <string_view>
#include <vector>

#include "firn/base/runtime.h"
#include "firn/node/drives/drive_plan.h"
#include "firn/volume/disk.h"
#include "firn/volume/drive.h"

namespace firn::server {

/// The metadata tier has been there. Blocks.
bool holds_metadata(const std::filesystem::path& drive);

/// Inspects all directories concurrently. Changes nothing.
boost::asio::awaitable<std::vector<FoundDirectory>> look_at_drives(Runtime& runtime, volume::Disk& disk,
                                                                   const std::vector<std::filesystem::path>& paths);

/// Logs a warning about a missing drive, and how to bring it back.
void warn_of_missing(DriveIndex drive, std::string_view why);

/// Formats drives as planned, and sets the cluster id at the first start. Returns the formatted drives, whose action
/// becomes `open`.
Task<std::vector<DriveIndex>> format_drives(Runtime& runtime, volume::Disk& disk, DrivePlan& plan);

using Drives = std::map<DriveIndex, std::shared_ptr<volume::Drive>>;

/// Opens the planned drives concurrently. A drive that fails to open is logged and skipped. Only two errors abort
/// startup: another process has the drive, or a newer release wrote it.
Task<Drives> open_drives(Runtime& runtime, volume::Disk& disk, DrivePlan& plan, volume::Drive::Options options);

}  // namespace firn::server
