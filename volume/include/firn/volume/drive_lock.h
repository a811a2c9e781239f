#pragma once

#include <memory>
#include <string>

#include "firn/volume/disk.h"

namespace firn::volume {

/// Takes the lock that a server holds while it has the formatted drive open. Errc::already_exists if it is held.
Task<std::unique_ptr<DiskLock>> lock_drive(Disk& disk, const std::string& directory);

}  // namespace firn::volume
