#pragma once

#include <chrono>
#include <cstddef>
#include <functional>
#include <memory>
#include <vector>

#include "firn/jobs/job.h"
#include "firn/node/services.h"
#include "firn/volume/drive_service.h"

/// Packing of small objects into shared extents: docs/internals/decisions/0068. Everything here runs on io thread 0.
namespace firn::server {

/// The job `pack`. It packs versions that are older than `age`, and repacks the packs that have lost versions. It is
/// off if `age` is zero. `reconciled` fails while recovered metadata is being reconciled.
///
/// Memory: about 20 MiB for each metadata group, and 200 bytes for each bucket.
jobs::Job pack_job(std::chrono::seconds age, std::function<Task<>()> reconciled);

/// After a recovery, the metadata can refer to bytes that were packed and then deleted. This recovers them from the
/// packs on `drives`, and returns how many packs have too few shards there. Background deletion must be paused until it
/// has succeeded. If it could not recover everything, the packs are kept for `pack_recovery_job`. Idempotent.
Task<std::size_t> recover_packs(const NodeServices& node, objects::Store& store,
                                std::vector<std::shared_ptr<volume::DriveService>> drives,
                                std::function<bool()> stopping);

/// The job `pack-recovery`. It repeats the recovery while packs are kept, and releases them when all are decoded or no
/// version is unreadable.
jobs::Job pack_recovery_job(const NodeServices& node);

}  // namespace firn::server
