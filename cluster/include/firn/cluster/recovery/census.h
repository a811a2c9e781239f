#pragma once

#include <atomic>
#include <compare>
#include <cstdint>
#include <map>
#include <memory>
#include <set>
#include <utility>
#include <vector>

#include "firn/base/result.h"
#include "firn/base/runtime.h"
#include "firn/metadata/client.h"
#include "firn/volume/drive_service.h"

namespace firn::server {

/// One shard position of one stripe set.
using ShardSlot = std::pair<SetId, std::uint8_t>;

/// Which drives hold the shards of each slot, whatever the map says. Only extents that were written before the
/// recovery and that the metadata still needs are counted, so clients' writes do not change the counts.
struct Census {
  /// One drive's part of a slot. The greater one has more extents or, on a tie, the newer copies.
  struct Holding {
    std::uint64_t extents = 0;
    SetEpoch newest;
    friend auto operator<=>(const Holding&, const Holding&) = default;
  };
  using Holders = std::map<DriveIndex, Holding>;

  std::map<ShardSlot, Holders> found;
  std::map<ShardSlot, std::uint64_t> listed_missing;  ///< Extents already queued for repair.
  std::set<SetId> sets_in_use;                        ///< Sets that have such extents according to the metadata.
};

struct CensusInput {
  Runtime& runtime;
  metadata::Client& metadata;
  std::vector<SetId> sets;
  std::vector<std::shared_ptr<volume::DriveService>> drives;
  /// For each metadata group, any lease that was granted after the recovery.
  std::vector<LeaseId> current_leases;
  const std::atomic<bool>& cancelled;
};

/// Lists the index of every drive; reads no shard. Fails if any drive fails, and with Errc::cancelled on request.
/// Memory: one page of records for each of 16 drives at a time, and one counter for each slot and holder.
Task<Census> take_census(const CensusInput& input);

}  // namespace firn::server
