#pragma once

#include <cstddef>
#include <functional>
#include <memory>
#include <vector>

#include "firn/objects/store.h"
#include "firn/volume/client.h"
#include "firn/volume/drive_service.h"

namespace firn::server {

struct PackSearch {
  std::size_t incomplete = 0;  ///< Packs that could not be decoded from these drives.
  Result<> rewritten;          ///< A failure that needs an operator: no space, too few drives, or feature level 1.
};

/// Finds the unreferenced packs on `drives`, copies the bytes of unreadable slices from them to new packs, and points
/// the versions at those. Idempotent. Memory: up to about 100 MiB.
Task<PackSearch> search_packs(objects::Store& store, volume::Client& volumes,
                              std::vector<std::shared_ptr<volume::DriveService>> drives,
                              std::function<bool()> stopping);

}  // namespace firn::server
