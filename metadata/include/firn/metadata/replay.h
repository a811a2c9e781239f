#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "firn/metadata/sites.h"

/// Commands that make a replica or a shadow equal to its source: docs/internals/formats/site-replay.md.
///
/// Each names the state before it, and is rejected with Errc::revision_mismatch in any other. So commands can be
/// pipelined and repeated. Errc::site_conflict: the bucket is neither replica nor shadow. Members are stored by
/// position (wire.h): append only.
namespace firn::metadata {

/// A version in the same metadata group whose bytes are shared, wherever they are.
struct SharedVersion {
  BucketId bucket;
  std::string key;
  VersionId version;
  UnixMs modified_ms = 0;  ///< Errc::source_changed if it differs, or the size, ETag or ciphertext.
};

/// The local bytes of a replicated version. At most one member is set.
struct ReplicaBody {
  BodyRef bytes;
  std::optional<SharedVersion> shared;
  /// All pieces of this transfer, in order. The command ends the transfer. Errc::invalid_part if one is missing.
  std::optional<Uuid> transfer;
  bool hole = false;  ///< An operator skipped the version: it is recorded as missing.
};

/// Whether a scan that has reached `scanned` has yet to visit the version with this key and sequence number.
bool is_unscanned(std::string_view key, std::uint64_t sequence, const std::optional<ScanPoint>& scanned);

/// Whether a later page of the scan will show the change's effect. It then needs no body.
bool is_beyond_scan(const Change& change, const std::optional<SyncState>& sync);

/// Applies all changes of one command of the source, stores their rows with the same positions, and so moves the head.
/// Errc::site_diverged if the hash chain does not continue `after`, or a changed version differs here; bad_digest if a
/// record does not match its hash; not_implemented for an unknown kind of change; object_locked while this site's clock
/// still protects a version under compliance retention; invalid_argument.
struct ReplayChanges {
  using Response = Position;
  BucketId bucket;
  Position after;
  std::vector<Change> changes;  ///< Records have no slices and no tier.
  ReplicaBody body;             ///< A command of the source creates at most one version with bytes.
};

/// Stores a page of ScanSettings (site_settings.h), and advances the scan.
struct SyncSettings {
  using Response = SyncState;
  BucketId bucket;
  Position position;  ///< The page's. It must be the head.
  std::string after;
  std::vector<Change> rows;
  std::optional<std::string> next;  ///< Unset in the last page.
};

/// Stores one version of a page of ScanBucket, and moves the scan behind it.
struct SyncVersion {
  using Response = Unit;
  BucketId bucket;
  Position position;  ///< The page's. It must be the head.
  std::optional<ScanPoint> after;
  KeyedVersion version;
  ReplicaBody body;
};
/// SyncState::scanned after that version.
ScanPoint point_after(const KeyedVersion& version);

/// Ends the scan: the source has no version behind `after` at `position`. A replica becomes readable. Consumers other
/// than peers become lost, because scanned versions are not logged.
struct FinishSync {
  using Response = Unit;
  BucketId bucket;
  Position position;
  std::optional<ScanPoint> after;
};

/// Keeps one piece of a large version until ReplicaBody::transfer takes it, so that its transfer can resume. It
/// replaces a piece of the same number. All pieces are dropped when the bucket stops being a replica.
struct StagePiece {
  using Response = Unit;
  BucketId bucket;
  Uuid transfer;             ///< The caller derives it from the version.
  std::uint32_t number = 0;  ///< From 1 to 10,000.
  std::uint64_t size_bytes = 0;
  BodyRef bytes;
};

/// Query: the numbers of the pieces that are staged.
struct ListPieces {
  using Response = std::vector<std::uint32_t>;
  BucketId bucket;
  Uuid transfer;
};

/// Drops a bounded number of pieces of all transfers that are not in `keep`. Returns whether more remain. It works in
/// every role.
struct DropTransfers {
  using Response = bool;
  BucketId bucket;
  std::vector<Uuid> keep;
};

/// A skipped version. A delete marker with its id stands in for it, unless it dates from before versioning.
struct Hole {
  std::string key;
  VersionId version;
};
/// Query: the skipped versions that the source still has, in key order.
struct ListHoles {
  using Response = Page<Hole>;
  BucketId bucket;
  std::string start_after;  ///< A key. A page never ends within a key.
};

/// Query: the changes of whole commands after a position, from one snapshot. Changes of tiers come without a record.
/// Errc::site_diverged if `after` is not a position of this log; consumer_lost if the log no longer has what is needed.
struct ReadCommands {
  using Response = ChangePage;
  BucketId bucket;
  Position after;
  std::optional<std::uint64_t> through;  ///< No command that begins after this sequence number is read.
  std::uint32_t limit = kPageRowsMax;    ///< The page ends with the command that reaches this many changes, or 4 MiB.
  /// Requires records and held bytes. The record of a hole has a size, but neither slices nor a tier.
  bool needs_bytes = true;
};

/// Query: the location of the first bytes that the version gave up after a sequence number, while they are held.
struct FindReplacedBytes {
  using Response = std::optional<Object>;  ///< Only the id, stored size, slices and tier are set.
  BucketId bucket;
  std::string key;
  VersionId version;
  std::uint64_t after = 0;
};

struct LocatedPosition {
  enum class Kind : std::uint8_t {
    in_log,    ///< It is the head, or the next change continues it.
    trimmed,   ///< It is below the head, and the next change is gone.
    diverged,  ///< The log has another hash at this sequence number.
    ahead,     ///< It is beyond the head.
  };
  Kind kind = Kind::in_log;
  Position head;
  UnixMs next_ms = 0;  ///< The writer's time of the first change after the position; 0 if the log has none.
};
/// Query: how another site's position relates to the log.
struct LocatePosition {
  using Response = LocatedPosition;
  BucketId bucket;
  Position position;
};

}  // namespace firn::metadata
