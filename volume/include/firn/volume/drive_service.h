#pragma once

#include <cstdint>
#include <vector>

#include "firn/base/buffer.h"
#include "firn/base/ids.h"
#include "firn/base/result.h"
#include "firn/erasure/codec.h"
#include "firn/volume/record.h"

namespace firn::volume {

/// One shard record to append. The drive fills the header's location fields (segment, incarnation, nonce, offset,
/// cluster), seals it, and writes header page and payload together.
struct Append {
  RecordKey key;
  SetId set;
  SetEpoch set_epoch;
  erasure::Shape shape;
  std::uint64_t extent_bytes = 0;
  std::uint32_t chunk_bytes = 0;
  BucketId owner_bucket;
  /// One header page, then `stored` payload bytes in whole zero-filled blocks; page aligned. The caller keeps it alive
  /// until the append returns. The block checksums are already in the header page (checksum_blocks).
  MutableBytes record;
};

/// A drive's description of one of its records.
struct RecordInfo {
  RecordKey key;
  SetId set;
  SetEpoch set_epoch;
  std::uint32_t stored_bytes = 0;
  std::uint64_t extent_bytes = 0;
};

/// The header page as read, followed by full blocks of the chunk from `first_block` on. The receiver verifies them.
/// They are contiguous, as on the drive, so a range from block 0 takes one read.
struct RecordBytes {
  RecordBytes() = default;
  explicit RecordBytes(std::size_t blocks_bytes) : memory(kPageBytes + blocks_bytes) {}

  const RecordHeader& header() const { return *reinterpret_cast<const RecordHeader*>(memory.data()); }
  RecordHeader& header() { return *reinterpret_cast<RecordHeader*>(memory.data()); }
  MutableBytes header_page() { return memory.span().first(kPageBytes); }
  MutableBytes blocks() { return memory.span().subspan(kPageBytes); }
  ByteView blocks() const { return memory.view().subspan(kPageBytes); }

  Buffer memory;
  std::uint32_t first_block = 0;
};

struct DriveUsage {
  std::uint64_t capacity_bytes = 0;   ///< The space available to segments, excluding the reserve.
  std::uint64_t allocated_bytes = 0;  ///< In segments that hold records; at most the capacity.
  std::uint64_t live_bytes = 0;       ///< The size of the records that the drive considers referenced.
};

/// One drive as its clients see it: local, or on another node.
///
/// Threads: callable from any io thread; completes on the caller's.
/// Durability: `append` returns when the record is written; it survives power loss once a `sync` begun after that
/// returns. Memory: bounded by its callers, who own every buffer of a write.
class DriveService {
 public:
  virtual ~DriveService() = default;

  virtual DriveIndex index() const = 0;

  /// Errc::drive_full past the drive's reserve, stale_epoch when the drive holds a newer epoch of the set, drive_out
  /// when fenced, io_error (which fences it).
  virtual Task<> append(Append request) = 0;

  /// Makes every append that returned before this call durable. Concurrent calls share one flush. A failure fences the
  /// drive, and the caller must treat those appends as lost.
  virtual Task<> sync() = 0;

  /// `append`, then `sync`: one trip instead of two where the drive is on another node.
  virtual Task<> append_synced(Append request) {
    CO_TRY(co_await append(request));
    co_return co_await sync();
  }

  /// Header page and the blocks that cover `range` of the chunk (range within stored_bytes; empty: the header alone).
  /// Errc::not_found when the index has no such record, corrupt when its segment was recycled, io_error.
  virtual Task<RecordBytes> read(RecordKey key, ByteRange range) = 0;

  /// Forgets every record of these extents. Idempotent. Durable only after `sync_index`.
  virtual Task<> remove(std::vector<ExtentId> extents) = 0;
  /// Makes all removals that returned before durable (the index is flushed).
  virtual Task<> sync_index() = 0;

  /// Records in key order after `after` (exclusive), at most `limit`: repair, fsck and orphan search walk a drive by
  /// this.
  virtual Task<std::vector<RecordInfo>> list(RecordKey after, std::size_t limit) = 0;

  /// Durably rejects further appends to `set` with an epoch older than `epoch`.
  virtual Task<> raise_epoch(SetId set, SetEpoch epoch) = 0;

  virtual Task<DriveUsage> usage() = 0;
};

}  // namespace firn::volume
