#pragma once

#include <boost/asio/awaitable.hpp>
#include <functional>
#include <map>
#include <memory>
#include <set>
#include <string>
#include <vector>

#include "firn/base/buffer.h"
#include "firn/base/clock.h"
#include "firn/base/ids.h"
#include "firn/base/result.h"
#include "firn/base/runtime.h"
#include "firn/volume/cluster_map.h"
#include "firn/volume/drive_service.h"

namespace firn::volume {

/// A written extent as the metadata commit must carry it.
struct WrittenExtent {
  ExtentId id;
  SetId set;
  SetEpoch epoch;  ///< Every shard was appended under this epoch.
  std::uint64_t length_bytes = 0;
  erasure::ShardMask missing = 0;  ///< Shards skipped because their drive was out, and pending repair.
};

/// Part of an extent to read. `length_bytes` is the whole extent's: it gives the geometry.
struct ExtentPart {
  ExtentId id;
  SetId set;
  std::uint64_t length_bytes = 0;
  ByteRange range;
};

using ExtentsBySet = std::map<SetId, std::vector<ExtentId>>;

/// The sets for which `Client::remove` failed.
struct Untold {
  std::set<SetId> sets;  ///< Sets with a drive that is in and may still hold their extents.
  std::string why;       ///< For the log.
};

/// Streams one extent's bytes to the drives of its set.
///
/// Threads: one coroutine, on the io thread that made it.
/// Durability: when `finish` returns, all shards of `write_quorum` are synced. Before that nothing may refer to the
/// extent. Memory: one chunk being filled, m parity chunks and `kChunksInFlight` chunks being written, taken from the
/// client's admission budget; `window` waits for the budget, so a socket is not read faster than drives write.
/// Destroying an unfinished writer leaves an orphan for garbage collection, never a reference.
class ExtentWriter {
 public:
  virtual ~ExtentWriter() = default;
  virtual ExtentId id() const = 0;
  /// Memory for the next bytes of the extent, at least one byte unless the extent is complete: fill a front part of it.
  virtual Task<MutableBytes> window() = 0;
  /// Appends the first `filled` bytes of the window to the extent. Checksums and parity are computed now, so call it
  /// while the bytes are still in the CPU cache.
  virtual void advance(std::size_t filled) = 0;
  /// The memory that `advance` will use for the rest of the window, which the caller may prefetch. The list is valid
  /// until the next call.
  virtual std::span<const std::byte* const> alongside() = 0;
  /// Call after exactly the stated length. Errc::durability_unavailable if too few drives are in; insufficient_storage
  /// if one is full. `window` returns these errors as soon as they are certain. After a drive failure, both wait up to
  /// `fence_wait` for a map that marks it out, so that a retry gets other drives.
  virtual Task<WrittenExtent> finish() = 0;
  /// After `finish` has failed: the extent's bytes, if they were still in memory and a set without the failed drives
  /// exists. Otherwise empty. Write them under a new id: records of this one may still arrive on the drives.
  virtual Buffer take_body() = 0;
};

/// Yields verified bytes of a list of extent parts, in order.
///
/// Threads: one coroutine, on the io thread that created the reader.
/// Memory: 1 MiB until the caller's second read, then up to 4 MiB, from the client's read budget. Further chunks are
/// requested as the caller reads. If the budget is exhausted, a reader continues with one 64 KiB piece at a time, which
/// is always allowed. Rebuilding adds each missing chunk and its parity. Bypassing a slow drive uses the same budget,
/// or a separate 16 MiB.
class ExtentReader {
 public:
  virtual ~ExtentReader() = default;
  /// The next run of bytes, empty at the end. The view is valid until the next call. Errc::not_found if an extent is
  /// gone (reread the object's record); corrupt if fewer than k good shards remain; durability_unavailable if more may
  /// be on unreachable drives. The first call waits for the first 1 MiB, memory permitting, so that errors in it
  /// precede any data.
  virtual Task<ByteView> next() = 0;
};

/// A record that could not be served as stored: repair should rebuild it.
struct DamagedRecord {
  RecordKey key;
  SetId set;
  Errc reason = Errc::corrupt;
};

/// Striping, encoding, placement and degraded reads over the drives of the cluster.
///
/// Threads: any io thread; `connect`, `install_map` and `map` from any thread. The runtime must outlive the client and
/// its I/O. Writes and reads may finish after the client is destroyed, but raise no events.
/// Memory: `Options::admission_bytes_max` over all writers. Beyond that, a writer's first `window` waits, and fails
/// with Errc::slow_down after `admission_wait`. An admitted writer keeps enough for one stripe.
/// `Options::read_bytes_max` over all readers. Each repair or verify holds up to 2(k+m) more chunks, and their callers
/// limit the concurrency.
class Client {
 public:
  struct Options {
    /// Half the demand of 256 concurrent large uploads, which then share it instead of failing.
    std::uint64_t admission_bytes_max = 512ULL << 20;
    std::chrono::milliseconds admission_wait{10'000};
    /// Sixty-four readers at full speed. Includes bytes that clients have not consumed, so slow clients cannot exceed
    /// it.
    std::uint64_t read_bytes_max = 256ULL << 20;
    /// How long a write waits for a map that marks its failed drive out. That takes one metadata commit. After a few
    /// seconds the metadata tier is failing too, and the client should get 503.
    std::chrono::milliseconds fence_wait{5'000};
    /// How long a cluster's leader may need to close a full drive and to form sets without it. Until then a write that
    /// finds no room receives slow_down, which clients retry, instead of insufficient_storage.
    std::chrono::milliseconds closing_wait{0};
  };
  /// Called on an io thread. Must return at once.
  struct Events {
    std::function<void(DriveIndex, const Error&)> drive_failed;  ///< An append, sync or read failed: fence it.
    /// Called for a corrupt or missing record that a read bypassed. `repair` and `verify` return masks instead.
    std::function<void(const DamagedRecord&)> record_damaged;
  };

  static std::unique_ptr<Client> make(Runtime& runtime, Options options, Events events);
  virtual ~Client() = default;

  /// Sets the service of a drive. Null if the drive is absent.
  virtual void connect(DriveIndex drive, std::shared_ptr<DriveService> service) = 0;
  /// Later maps replace earlier ones; an older one is ignored. Writers that fail on a fenced drive wait for the next.
  virtual void install_map(std::shared_ptr<const ClusterMap> map) = 0;
  virtual std::shared_ptr<const ClusterMap> map() const = 0;
  /// New extents avoid these drives for as long as there are sets without them. Replaces the last list. Any thread.
  virtual void avoid(std::set<DriveIndex> drives) = 0;

  /// Begins an extent of exactly `length_bytes` (>= 1) on an open set. Errc::durability_unavailable when no set can
  /// take it.
  virtual Result<std::unique_ptr<ExtentWriter>> write(ExtentId id, std::uint64_t length_bytes, BucketId owner) = 0;
  virtual std::unique_ptr<ExtentReader> read(std::vector<ExtentPart> parts) = 0;

  /// Rebuilds the shards of `wanted` of one extent from the others, appends them to the drives that own them today,
  /// syncs and reads them back. Returns the mask that is now good. Used by repair and scrub.
  virtual Task<erasure::ShardMask> repair(ExtentPart extent, erasure::ShardMask wanted) = 0;
  /// Reads every record of the extent whole, verifies data against parity. Returns the mask of bad or missing shards.
  /// Errc::not_found, here and from `repair`, when no drive has the extent any more.
  virtual Task<erasure::ShardMask> verify(ExtentPart extent) = 0;
  /// Durably removes the extents from every drive of their sets, contacting each drive once. A drive that is out keeps
  /// them.
  virtual boost::asio::awaitable<Untold> remove(ExtentsBySet extents) = 0;
};

}  // namespace firn::volume
