#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "firn/metadata/entries.h"
#include "firn/metadata/versions.h"

/// The change log of a bucket: docs/internals/formats/change-log.md. Rows are written only while a consumer is not
/// lost.
///
/// Commands need feature level 2. Below it, queries find no consumers. Members of rows and commands are stored by
/// position (wire.h): append only.
namespace firn::metadata {

inline constexpr std::size_t kConsumersPerBucketMax = 256;
inline constexpr std::size_t kConsumerNameBytesMax = 256;
inline constexpr std::size_t kConsumerStateBytesMax = 4 << 10;

/// `Change::entry_kind` of a catalog change. Its value is `encode_value` of the row, without revisions and pin state.
inline constexpr std::string_view kNamespaceChange = "namespace";           ///< Key: the levels, joined by 0x1F.
inline constexpr std::string_view kNamespaceDropped = "namespace-dropped";  ///< The same key, and no value.
inline constexpr std::string_view kTableChange = "table";  ///< Key: the id in hexadecimal. Also views and drops.

/// Equal positions mean equal histories.
struct Position {
  std::uint64_t sequence = 0;
  std::uint64_t hash = 0;
  friend bool operator==(const Position&, const Position&) = default;
};

/// One effect of a command. Sequence numbers have no gaps.
struct Change {
  /// The numbers are on disk.
  enum class Kind : std::uint8_t {
    put = 0,               ///< Also a copy and the target of a rename: `cause` tells them apart.
    upload_completed = 1,  ///< In an unversioned bucket this and `put` replace the key's null version.
    marker_added = 2,
    version_removed = 3,  ///< A version or a delete marker is gone for good.
    tags_changed = 4,
    tags_removed = 5,
    retention_changed = 6,
    legal_hold_changed = 7,
    transitioned = 8,
    restore_requested = 9,
    restored = 10,
    restore_ended = 11,
    recalled = 12,  ///< Moved back from a tier for good.
    upload_created = 13,
    entry_put = 14,
    entry_removed = 15,
    catalog_changed = 16,
  };
  Kind kind = Kind::put;
  std::string key;  ///< The object's or entry's key.
  VersionId version = {};
  bool delete_marker = false;
  std::uint64_t size_bytes = 0;
  std::string etag = {};
  Cause cause = {};
  std::string entry_kind = {};
  std::string value = {};  ///< The entry's value, the upload's id, or the catalog's row.

  // Set by the log.
  Position position = {};
  UnixMs time_ms = 0;
  std::uint64_t total_bytes = 0;      ///< The sizes of all versions that were put up to here.
  std::uint64_t command = 0;          ///< The sequence number of the first change that its command made.
  std::optional<Object> record = {};  ///< The version after the change, while a consumer has `holds_bytes`.
  std::uint64_t record_hash = 0;      ///< Covers that version without its location, even if `record` is unset.
  bool replayed = false;              ///< Another site made the change. Not covered by the hash.
};

struct Consumer {
  BucketId bucket;
  std::string name;
  Position cursor;           ///< All changes up to here are processed.
  bool holds_bytes = false;  ///< Bytes that lose their version stay readable until the cursor has passed.
  bool lost = false;         ///< Changes after the cursor were trimmed. Cleared by ConsumerChange::Action::restart.
  bool scanning = false;
  std::optional<ScanPoint> scanned;  ///< How far the scan has got. Unset: nowhere yet.
  std::uint64_t scanned_versions = 0;
  std::string state;            ///< The consumer's own. At most 4 KiB.
  Revision revision = kAbsent;  ///< Changes with every write of this row.
};

struct ConsumerChange {
  enum class Action : std::uint8_t {
    add = 0,      ///< At the head of the log. An existing consumer stays as it is.
    restart = 1,  ///< Adds it, or moves it to the head and clears `lost` and its scan.
    remove = 2,
  };
  Action action = Action::add;
  std::string name;
  bool scan = false;  ///< Begins with a scan of the existing versions.
  bool holds_bytes = false;
  std::optional<Revision> expected = {};
};

/// Command: changes consumers, and then entries of the bucket, all or nothing. So a new consumer sees the entry changes
/// in the log. Errc::revision_mismatch, stale_attempt, no_such_bucket.
struct ChangeConsumers {
  using Response = Revision;
  BucketId bucket;
  std::vector<ConsumerChange> consumers;
  std::vector<EntryChange> entries;
  std::optional<EntryFence> fence;
};

/// Command: stores `cursor`, the scan's progress and `state` of `consumer`, if its revision is still the stored one.
/// Call it after the work is durable. Errc::revision_mismatch (also if it was removed), consumer_lost; invalid_argument
/// if the cursor moves back or is not a position of this log.
struct AdvanceConsumer {
  using Response = Consumer;
  BucketId bucket;
  Consumer consumer;
};

struct ChangePage {
  std::vector<Change> changes;
  Position head;
};

/// Query: the changes after a sequence number, from one snapshot. Errc::consumer_lost if some were trimmed.
struct ReadChanges {
  using Response = ChangePage;
  BucketId bucket;
  std::uint64_t after = 0;
  std::uint32_t limit = kPageRowsMax;
};

struct ConsumerStatus {
  Consumer consumer;
  Position head;
  UnixMs oldest_ms = 0;  ///< The time of the first change after the cursor; 0 if there is none.
};

/// Query: consumers in the order of bucket and name.
struct ListConsumers {
  using Response = Page<ConsumerStatus>;
  BucketId scope;  ///< A bucket, or `group_scope` for all buckets of a metadata group.
  std::string name_prefix;
  bool only_with_work = false;  ///< Behind the head, scanning or lost.
  BucketId after_bucket;        ///< With `after_name`: the last row of the previous page.
  std::string after_name;
  std::uint32_t limit = kPageRowsMax;
};

struct ScanPage {
  Page<KeyedVersion> versions;
  Position position;  ///< The snapshot's.
  /// Where the page begins; unset in the first one. It ends with its last version, or with the bucket if not truncated.
  std::optional<ScanPoint> after = {};
};

/// Query: ScanVersions of the whole bucket, with the position at which the page is true.
struct ScanBucket {
  using Response = ScanPage;
  BucketId bucket;
  std::optional<ScanPoint> after;
  std::uint32_t limit = kPageRowsMax;
};

/// Query: makes the record of a change or a scan page readable, as `find_object` does. It succeeds while the cursor of
/// a `holds_bytes` consumer is not beyond the position of that change or page. Errc::source_changed if local bytes are
/// gone.
struct FindHeldBytes {
  using Response = FoundObject;
  BucketId bucket;
  Object record;
};

struct ChangeLogStatus {
  BucketId bucket;
  std::uint64_t rows = 0, row_bytes = 0;
  std::uint64_t held_bytes = 0;      ///< Local bytes. They count even if another version shares them.
  std::uint64_t slowest = 0;         ///< The lowest cursor that is not lost; the head if there is none.
  std::uint64_t slowest_holder = 0;  ///< The same among the consumers with `holds_bytes`.
  UnixMs oldest_ms = 0;              ///< The time of the first change after `slowest`; 0 if there is none.
  std::uint32_t lost_consumers = 0;
  bool trimmable = false;  ///< TrimChanges has work to do.
};

/// Query: the logs that have rows, held bytes or consumers with work, or had them since they were last trimmed.
struct ListChangeLogs {
  using Response = Page<ChangeLogStatus>;
  BucketId scope;  ///< A `group_scope`.
  BucketId after_bucket;
};

struct TrimmedChanges {
  ChangeLogStatus status;
  std::vector<std::string> lost;  ///< The consumers that this command marked.
};

/// Command: marks laggards lost, then erases a bounded number of rows and held bytes that no consumer needs.
struct TrimChanges {
  using Response = TrimmedChanges;
  BucketId bucket;
  std::uint64_t lose_below = 0;          ///< A consumer whose cursor is below this sequence number is lost.
  std::uint64_t lose_holders_below = 0;  ///< The same for consumers with `holds_bytes`.
};

}  // namespace firn::metadata
