#pragma once

#include <cstdint>
#include <functional>
#include <string>
#include <vector>

#include "firn/metadata/client.h"
#include "firn/volume/client.h"

namespace firn::server {

struct ExtentsVerified {
  std::uint64_t extents = 0;
  std::uint64_t bytes = 0;
  std::uint64_t damaged = 0;           ///< A shard is corrupt or missing on a drive that is in. Queued for repair.
  std::uint64_t unreadable = 0;        ///< Fewer than k valid shards.
  std::uint64_t short_of_a_drive = 0;  ///< A shard belongs on a drive that is out.
  std::vector<ExtentId> unreadable_extents;  ///< The first kUnreadableExtentsMax of `unreadable`.
  std::vector<std::string> details;          ///< One line for each of the first kDetailsMax findings.
};

/// Reads all shards of every referenced extent and checks the data against the parity. Records damaged shards as
/// missing, so that repair rebuilds them.
///
/// Threads: one coroutine on an io thread. Returns Errc::cancelled once `closing` returns true. `advance` receives the
/// bytes of the extents that have been checked so far.
Task<ExtentsVerified> verify_extents(metadata::Client& metadata, volume::Client& volumes, std::function<bool()> closing,
                                     std::function<void(std::uint64_t)> advance);

/// The total for the progress of `verify_extents`. Reads only the metadata.
Task<std::uint64_t> count_extent_bytes(metadata::Client& metadata, volume::Client& volumes,
                                       std::function<bool()> closing);

/// The extents that all runs of Fsck in this process have compared. Threads: any.
std::uint64_t fsck_extents_compared();

}  // namespace firn::server
