#pragma once

#include <cstdint>
#include <limits>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "firn/metadata/entries.h"
#include "firn/metadata/table_claims.h"
#include "firn/metadata/versions.h"

/// The due-time index of lifecycle, and the command that expires versions: docs/internals/formats/lifecycle.md.
///
/// The index holds hints. A key has at most one item per queue, and the item is never later than the key's next action.
/// Commands need feature level 2. Members of rows and commands are stored by position (wire.h): append only.
namespace firn::metadata {

/// A bucket's rules are the entry (bucket, kLifecycleKind, "").
inline constexpr std::string_view kLifecycleKind = "lifecycle";
/// The change-log consumer that maintains the index.
inline constexpr std::string_view kLifecycleConsumer = "lifecycle";

inline constexpr UnixMs kNeverDue = std::numeric_limits<UnixMs>::max();
/// The most items in one command, and the most versions or uploads in one response.
inline constexpr std::uint32_t kDueItemsMax = 1000;

/// Each bucket has these queues, so that a slow tier does not delay expiry. The numbers are on disk.
enum class DueQueue : std::uint8_t { expiry = 0, transition = 1, uploads = 2 };

struct DueHint {
  DueQueue queue = DueQueue::expiry;
  std::string key;
  UnixMs due_ms = 0;           ///< A time in the past means now.
  bool only_existing = false;  ///< Ignored if the key has no item in the queue.
};

/// Command: adds items, or moves them to an earlier time. Does nothing in a bucket without rules.
struct AddDueKeys {
  using Response = Unit;
  BucketId bucket;
  std::vector<DueHint> hints;
  bool may_wait = false;  ///< Rejected while a drive is full.
};

/// How far the evaluation of a key with many versions or uploads has got.
struct DueProgress {
  std::uint64_t below_sequence = 0;
  Uuid after_upload;
  std::uint64_t seen = 0;      ///< Versions or uploads so far.
  UnixMs next_ms = kNeverDue;  ///< The earliest pending action among them.
};

/// A due key with one page of its versions or uploads.
struct DueKey {
  std::string key;
  Revision revision = kAbsent;          ///< Changes with every hint.
  std::optional<DueProgress> progress;  ///< Unset: this is the first page.
  TableClaim claim = TableClaim::none;
  std::vector<KeyedVersion> versions;  ///< Newest first, without slices, parts and user metadata.
  std::vector<Upload> uploads;
  bool truncated = false;  ///< The key has more.
};

/// Query: the keys that are due at `now_ms`, earliest first, from one snapshot.
struct ReadDueKeys {
  using Response = Page<DueKey>;
  BucketId bucket;
  DueQueue queue = DueQueue::expiry;
  UnixMs now_ms = 0;
};

/// The result of evaluating a DueKey.
struct DueUpdate {
  std::string key;
  Revision revision = kAbsent;  ///< If it has changed, the key is evaluated again.
  UnixMs next_ms = kNeverDue;   ///< kNeverDue removes the item.
  std::optional<DueProgress> progress;
  UnixMs quiet_until_ms = 0;  ///< Later hints do not make the key due before this time.
};

/// Command: stores the results of an evaluation. Errc::stale_attempt if the rules have changed.
struct UpdateDueKeys {
  using Response = Unit;
  BucketId bucket;
  DueQueue queue = DueQueue::expiry;
  Revision rules = kAbsent;
  std::vector<DueUpdate> updates;
  /// The search for the queue's next item ends here, and ListDueQueues returns the queue at this time at the latest.
  UnixMs horizon_ms = 0;
};

/// Command: erases a part of the index of a bucket that has no rules. Returns whether more remains.
struct ClearDueKeys {
  using Response = bool;
  BucketId bucket;
};

struct BucketQueue {
  BucketId bucket;
  DueQueue queue = DueQueue::expiry;
  friend auto operator<=>(const BucketQueue&, const BucketQueue&) = default;
};

struct DueQueues {
  std::vector<BucketQueue> due;
  UnixMs updated_ms = 0;  ///< The time of the group's last UpdateDueKeys; 0 if there was none.
};

/// Query: the queues of a metadata group that may have due keys. Reads one row per queue.
struct ListDueQueues {
  using Response = DueQueues;
  BucketId scope;            ///< `group_scope`.
  bool transitions = false;  ///< Only the transition queues; otherwise only the others.
  UnixMs now_ms = 0;
};

struct ExpiredUpload {
  std::string key;
  Uuid id;
  UnixMs due_ms = 0;
};

/// Command: expires versions, and then aborts uploads. A current version is deleted as by DeleteObject without a
/// version id. Any other version is removed for good. Errc::stale_attempt if the rules have changed.
///
/// Returns for each why it was not done: Errc::precondition_failed (changed, or not due by the command's own time),
/// object_locked, object_pinned, table_unsettled, no_such_upload, or slow_down (the command has done enough).
struct ExpireVersions {
  using Response = std::vector<std::optional<Errc>>;
  BucketId bucket;
  Revision rules = kAbsent;
  std::vector<ExpectedVersion> versions;
  std::vector<ExpiredUpload> uploads;
};

}  // namespace firn::metadata
