#pragma once

#include <chrono>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "firn/base/clock.h"
#include "firn/base/ids.h"
#include "firn/base/result.h"
#include "firn/base/runtime.h"
#include "firn/erasure/codec.h"
#include "firn/volume/client.h"
#include "firn/volume/disk.h"
#include "firn/volume/drive_service.h"

namespace firn::volume {

/// A file that may lie in a directory before it is formatted: docs/internals/formats/drive.md.
inline constexpr std::string_view kRestoreMark = "restoring";

/// The identity stored in a drive directory. Written by `Drive::format`. Only `drives` can change later.
struct DriveIdentity {
  Uuid cluster;
  Uuid drive;
  DriveIndex index;
  erasure::Shape shape;             ///< The cluster's shape at the first start.
  std::uint16_t drives = 0;         ///< Number of drives at first start. 0: added, and without metadata.
  std::uint64_t segment_bytes = 0;  ///< 0 when formatting: chosen by the size of the drive.
  UnixMs created_unix_ms = 0;
  friend bool operator==(const DriveIdentity&, const DriveIdentity&) = default;
};

struct DriveInspection {
  enum class State : std::uint8_t {
    absent,   ///< No such directory.
    empty,    ///< May be formatted.
    drive,    ///< `identity` is set.
    foreign,  ///< Holds foreign files, and is never modified.
  };
  State state = State::absent;
  std::optional<DriveIdentity> identity;
  bool has_records = false;  ///< A record was written to it since it was formatted.
};

/// How far a drive is with reading all it holds on schedule. Kept across restarts.
struct ScrubRound {
  UnixMs begun_unix_ms = 0;  ///< 0: there is no schedule.
  UnixMs ended_unix_ms = 0;  ///< The end of the previous round. 0 if there was none.
  RecordKey after;           ///< The last record that was read.
  std::uint64_t records = 0;
  std::uint64_t bytes = 0;
  std::uint64_t damaged = 0;
  friend bool operator==(const ScrubRound&, const ScrubRound&) = default;
};

/// Calls of one kind since the drive was opened.
struct CallCount {
  std::uint64_t begun = 0;
  std::uint64_t ended = 0;
};
/// Counted apart, because a drive may take appends while its syncs hang.
struct WriteCalls {
  CallCount appends;
  CallCount syncs;
};

/// A drive's counters since it was opened, for metrics.
struct DriveStats {
  std::uint64_t appends = 0;
  std::uint64_t appended_bytes = 0;
  std::uint64_t reads = 0;
  std::uint64_t read_bytes = 0;
  std::uint64_t flushes = 0;            ///< Group fdatasyncs; appends / flushes is the size of a group.
  std::uint64_t records_recovered = 0;  ///< Found by the scan at start.
  /// The lowest lease among records recovered by a scan or an index rebuild, which may include removed records. Set at
  /// every start until `recovery_noted`.
  std::optional<LeaseId> recovered_from;
  /// The index was rebuilt, so records in unreadable sectors may be missing unnoticed. Set at every start until
  /// `rebuild_noted`.
  bool rebuilt = false;
  std::uint64_t records_torn = 0;  ///< Incomplete records found by the scan. They were never acknowledged.
  std::uint64_t segments_recycled = 0;
  std::uint64_t rewritten_bytes = 0;
  std::uint64_t scrubbed_bytes = 0;
  std::uint64_t damaged_records = 0;
  ScrubRound scrub;
  SetEpoch highest_epoch = {};  ///< Over all sets. The drive rejects appends under an older epoch of a set.
};

struct ScrubReport {
  std::uint64_t records = 0;
  std::uint64_t bytes = 0;
  std::uint64_t damaged = 0;
  std::uint64_t untaken = 0;  ///< Damaged records that `on_damaged` did not accept.
};

/// One drive: a directory with identity, segments and an index.
///
/// Threads: as DriveService. `on_*` callbacks come on an io thread and must return at once.
/// Durability: as DriveService; the formats are docs/internals/formats/{drive,segment,record,index}.md.
/// Memory: some MB for the index, 48 bytes per record of the segment being filled, and at most
/// `kUnsyncedBytesMax` of appends are waiting for a flush.
class Drive : public DriveService {
 public:
  struct Options {
    /// Errc::corrupt from `open` when the directory belongs to another cluster; none: any.
    std::optional<Uuid> cluster;
    /// Left free by appends: the metadata's log and state, and the index. 0: 2 % of the drive, at least 256 MiB, at
    /// most an eighth of the drive. One segment more is kept for rewriting.
    std::uint64_t reserve_bytes = 0;
    /// How long a call to the drive may take before it is fenced.
    std::chrono::milliseconds patience = kDrivePatience;
    /// Once it holds, `open` rebuilds no index any further: Errc::cancelled. None: never.
    std::function<bool()> stopping;
    /// Segment files that are kept open for reading.
    std::size_t open_segments_max = 1024;
    /// A segment whose last record died is not overwritten sooner: readers may be on their way.
    std::chrono::milliseconds recycle_grace{60'000};
    /// Bound on reads plus writes of rewriting, which competes with clients.
    std::uint64_t rewrite_bytes_per_second = 64ULL << 20;
    /// All records are verified once per period, at an even pace. 0: only on request. Damage is reported to
    /// `on_damaged`.
    std::chrono::milliseconds scrub_period{0};
    /// Why the drive has fenced itself: a write or sync failed, or reads of several records.
    std::function<void(DriveIndex, const Error&)> on_fenced;
    /// Called on any thread for damage that a scrub or a rewrite finds. Returns false if the report cannot be handled
    /// now. The scheduled scrub then revisits the record.
    std::function<bool(const DamagedRecord&)> on_damaged;
  };

  /// Makes `directory` (absent or empty) a drive. Errc::already_exists when it is one, invalid_argument when foreign.
  static Task<> format(Disk& disk, std::string directory, DriveIdentity identity);
  /// Changes nothing. Errc::corrupt if the identity file has no valid copy.
  static Task<DriveInspection> inspect(Disk& disk, std::string directory);
  /// Opens a formatted drive: see "What start-up does" in docs/internals/formats/drive.md. Errc::already_exists when
  /// another process has it. `runtime` and `disk` must outlive the drive, and `stop` must be awaited before the runtime
  /// stops. Shared: clients and background work hold it, in no order.
  static Task<std::shared_ptr<Drive>> open(Runtime& runtime, Disk& disk, std::string directory, Options options);

  virtual const std::string& directory() const = 0;
  virtual const DriveIdentity& identity() const = 0;
  /// No longer taking appends, because something failed or `fence` was called.
  virtual bool fenced() const = 0;
  /// Whether the drive is fenced for a recoverable reason: a timeout, or a damaged index, which `open` rebuilds.
  virtual bool may_recover() const = 0;
  /// The same, and all its outstanding calls have completed.
  virtual bool may_be_reopened() const = 0;
  /// Records in a damaged part of the index cannot be found or removed until the drive is reopened. Call on the thread
  /// that stops the drive.
  virtual bool index_damaged() const = 0;
  /// Rejects further appends, syncs and removals with Errc::drive_out. Reads continue.
  virtual void fence(Error reason) = 0;
  /// Waits for work in flight, flushes segments and index, and marks the drive clean. Must be the last call.
  virtual Task<> stop() = 0;
  virtual DriveStats stats() const = 0;
  virtual WriteCalls write_calls() const = 0;
  /// Rewrites and syncs a small file, and counts as a sync. It shows whether a drive that gets no writes still stalls.
  virtual Task<> probe() = 0;
  /// Confirms that the first lease with recovered records is stored elsewhere, so the next start need not report it.
  virtual Task<> recovery_noted() = 0;
  /// Confirms that the records missing from a rebuilt index are recorded elsewhere.
  virtual Task<> rebuild_noted() = 0;
  /// Removes the records left behind by a slot that has moved to another drive, except those appended in an epoch after
  /// `until`. Durable after `sync_index`.
  virtual Task<> remove_left(std::vector<RecordKey> keys, SetEpoch until) = 0;
  /// Reads every record the index knows and verifies all of it; damage goes to `on_damaged`. Ends early with
  /// Errc::cancelled when the drive stops. `bytes_per_second` 0: unbounded.
  virtual Task<ScrubReport> scrub(std::uint64_t bytes_per_second) = 0;
};

}  // namespace firn::volume
