#pragma once

#include <atomic>
#include <cstdint>

#include "store/rocks_store.h"

/// Frees the space of deleted rows on a drive with little room. A compaction needs room for its output before it frees
/// its input, and one that runs out of room blocks all commits. So each function begins only work that fits.
///
/// Threads: one at a time. The functions block.
namespace firn::metadata {

struct ReclaimOptions {
  std::uint64_t room_bytes = 0;  ///< The free space available to each copy of the state.
  bool urgent = false;           ///< Writes are rejected, so a small gain is worth a compaction.
  std::atomic<bool>* cancelled = nullptr;
};

/// Limits the inline bodies that an automatic compaction rewrites.
Result<> fit_blob_collection(RocksStore& store, std::uint64_t room_bytes);
/// Lets `RocksStore::Options::background_jobs` run if there is ample room, and else one flush and one compaction.
Result<> fit_background_jobs(RocksStore& store, bool has_room);
/// Flushes if enough deletions are only in memory. Cheap otherwise.
Result<> flush_deletions(RocksStore& store, const ReclaimOptions& options);
/// Compacts the tables that have enough deletions, and some blob files. Call it again when the files have changed.
Result<> compact_deletions(RocksStore& store, const ReclaimOptions& options);

}  // namespace firn::metadata
