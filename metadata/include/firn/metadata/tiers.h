#pragma once

#include <compare>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "firn/metadata/entries.h"
#include "firn/metadata/versions.h"

/// The rows and commands of tiers: docs/internals/formats/tiers.md.
///
/// Commands need feature level 2. Members of rows and commands are stored by position: append only. Each metadata group
/// accounts for its own tier objects, and `scope` is its `group_scope`. Errc::not_found: the group has no such tier.
namespace firn::metadata {

/// A tier is the entry (kClusterScope, kTierKind, name).
inline constexpr std::string_view kTierKind = "tier";

/// The id of a tier object is random, except for its first byte: the metadata group that accounts for it.
constexpr GroupId group_of_tier_object(const Uuid& object) { return {static_cast<std::uint16_t>(object.bytes[0])}; }

/// Command: RestoreObject. Queues the restore, or moves the end of an existing local copy. Returns whether it queued.
/// Errc::no_such_key, no_such_version, method_not_allowed (a delete marker), invalid_object_state (not in a tier),
/// restore_in_progress.
struct RequestRestore {
  using Response = bool;
  BucketId bucket;
  std::string key;
  std::optional<VersionId> version;  ///< Unset: the current one.
  std::uint32_t days = 0;
  Cause cause;
};

/// The work queues of a tier. The numbers are on disk.
enum class TierQueue : std::uint8_t {
  uploads = 0,    ///< Objects that are being uploaded, by their last renewal.
  deletions = 1,  ///< Objects without a reference, by the time they lost it.
  repacks = 2,    ///< Objects of which at most half is referenced.
  restores = 3,   ///< Versions that wait for a local copy. Their time is 0.
  restored = 4,   ///< Versions with a local copy, by its end.
  rechecks = 5,   ///< Versions that were created during a recovery, and that its walk may miss. Their time is 0.
};
inline constexpr std::size_t kTierQueues = 6;

struct TierQueuePosition {
  UnixMs time_ms = 0;
  std::string id;
  friend auto operator<=>(const TierQueuePosition&, const TierQueuePosition&) = default;
};

struct TierQueueState {
  std::uint64_t length = 0;
  TierQueuePosition head;  ///< The first row, if there is one. Scans start here, past the tombstones.
};

struct RecoveryReport {
  std::uint64_t objects_read = 0, versions_repointed = 0, objects_unreadable = 0;
  std::string failure;
};

/// A tier as one metadata group knows it. Epochs are shard epochs: a restore or a forced membership raises them.
struct TierState {
  std::string name;
  bool retired = false;
  std::uint32_t epoch = 1;  ///< The group's current one. Set when the row is read.
  std::uint32_t admitted_epoch = 1;
  std::uint32_t recovered_epoch = 1;
  std::uint32_t recovering_epoch = 0;
  std::uint64_t objects = 0, stored_bytes = 0;  ///< Tier objects with a reference.
  std::uint64_t referenced_bytes = 0;
  std::vector<TierQueueState> queues;  ///< By TierQueue.
  UnixMs swept_ms = 0;
  RecoveryReport recovery;

  bool needs_recovery() const { return recovered_epoch != epoch; }
  bool recovering() const { return recovering_epoch == epoch; }
  const TierQueueState& queue(TierQueue which) const { return queues.at(static_cast<std::size_t>(which)); }
  bool has_due(TierQueue which, UnixMs until_ms) const {
    return queue(which).length > 0 && queue(which).head.time_ms <= until_ms;
  }
};

/// A version whose bytes a job relies on. Its tags and its lock may change meanwhile.
struct VersionRef {
  BucketId bucket;
  std::string key;
  VersionId version;
  VersionOrder order;
};

/// A row of a queue. It names an object or a version.
struct TierWork {
  TierQueuePosition position;
  Uuid object;
  std::uint64_t freed_sequence = 0;  ///< A reader with a higher FoundObject::next_freed does not need the object.
  VersionRef version;
  std::uint32_t days = 1;
  UnixMs day_ms = 86'400'000;
  Cause cause;
};

struct ChangeTier {
  using Response = Unit;
  enum class Action : std::uint8_t {
    admit = 0,
    retire = 1,          ///< Errc::invalid_request while the tier has objects in any state.
    reopen = 2,          ///< Undoes `retire`.
    begin_recovery = 3,  ///< Does nothing unless the tier needs one.
    note_sweep = 4,
  };
  BucketId scope;
  std::string tier;
  Action action = Action::admit;
};

/// Command: registers an object before its first byte is sent. Its id must never have been used.
/// Errc::tier_unavailable while the tier needs recovery.
struct BeginTierUpload {
  using Response = Unit;
  BucketId scope;
  std::string tier;
  Uuid object;
  std::uint64_t payload_bytes = 0;
};

/// Command: skips the objects to which the action does not apply, and returns the number of the others.
/// Errc::tier_unavailable while the tier needs recovery.
struct ChangeTierObjects {
  using Response = std::uint64_t;
  enum class Action : std::uint8_t {
    renew_upload = 0,
    abandon_upload = 1,
    postpone_repack = 2,
    queue_orphan = 3,  ///< Queues objects without a row for deletion.
    forget = 4,        ///< The tier has confirmed the deletion.
  };
  BucketId scope;
  std::string tier;
  Action action = Action::renew_upload;
  std::vector<Uuid> objects;
};

struct VersionMove {
  ExpectedVersion expected;
  std::vector<TierSlice> slices;
};

/// Command: ends the uploads of all objects that the slices name, and points the versions at them. Returns for each
/// version why it did not move. Errc::tier_unavailable if an upload was abandoned, stale_attempt.
struct MoveVersions {
  using Response = std::vector<std::optional<Errc>>;
  BucketId bucket;
  std::string tier;
  std::vector<VersionMove> moves;
  std::optional<EntryFence> fence;
  bool for_table = false;
  Cause cause;
};

/// Command: gives a version the local copy that it waits for. Errc::precondition_failed if it waits for none.
struct FinishRestore {
  using Response = Unit;
  BucketId scope;
  VersionRef version;
  std::optional<BodyRef> body;  ///< Unset: the restore has failed for good.
  UnixMs day_ms = 0;
};

/// Command: drops the local copies whose end has come, and returns their number. At most kPageRowsMax.
struct EndRestores {
  using Response = std::uint64_t;
  BucketId scope;
  std::vector<VersionRef> versions;
};

/// Command: moves a version back to the drives. Errc::precondition_failed.
struct RecallVersion {
  using Response = Unit;
  BucketId bucket;
  ExpectedVersion expected;
  std::optional<BodyRef> body;  ///< Unset: keeps the restored copy.
};

/// A hash of the size, the entity tag and the checksum. Copies, renames and moves keep it.
Uuid content_id(const Object& object);

/// A run of a version's bytes that a recovery has found in a tier object.
struct FoundPiece {
  Uuid content;
  std::uint64_t version_offset = 0;
  TierSlice slice;
};

/// Command: stores the progress of a recovery. Returns false if it has to be repeated. `finish` waits for rechecks.
/// Errc::stale_attempt if none is under way.
struct AdvanceRecovery {
  using Response = bool;
  enum class Action : std::uint8_t { report = 0, fail = 1, finish = 2 };
  BucketId scope;
  std::string tier;
  Action action = Action::report;
  RecoveryReport report;
  std::vector<FoundPiece> pieces;
};

struct Repointing {
  /// The copy of the bytes that the version keeps.
  enum class Keep : std::uint8_t { found = 0, tiered = 1, local = 2 };
  VersionRef version;
  Keep keep = Keep::found;
  std::vector<TierSlice> found;
};

/// Command of a recovery: returns the number of versions that it changed. Errc::stale_attempt.
struct RepointVersions {
  using Response = std::uint64_t;
  BucketId scope;
  std::string tier;
  std::vector<Repointing> versions;
  std::vector<TierQueuePosition> rechecked = {};  ///< These leave the queue.
};

/// Query: the group's tiers, including retired ones.
struct ListTiers {
  using Response = std::vector<TierState>;
  BucketId scope;
};

/// Query: the rows of a queue up to a time. The deletion queue looks empty while the tier needs recovery.
struct ListTierWork {
  using Response = Page<TierWork>;
  BucketId scope;
  std::string tier;
  TierQueue queue = TierQueue::uploads;
  UnixMs until_ms = 0;
  std::optional<TierQueuePosition> after = {};
  std::uint32_t limit = kPageRowsMax;
};

/// Query: the first kPageRowsMax versions that refer to an object.
struct ListTierReferences {
  using Response = std::vector<VersionRef>;
  BucketId scope;
  Uuid object;
};

/// Query: the objects for which `queue_orphan` would do something, or those whose contents a recovery has to read.
struct FilterTierObjects {
  using Response = std::vector<Uuid>;
  BucketId scope;
  std::vector<Uuid> objects;
  bool for_recovery = false;
};

/// Query: for each content and size, found pieces that cover it exactly, or none.
struct FindTierCopies {
  using Response = std::vector<std::vector<TierSlice>>;
  BucketId scope;
  std::string tier;
  std::vector<std::pair<Uuid, std::uint64_t>> contents;
};

}  // namespace firn::metadata
