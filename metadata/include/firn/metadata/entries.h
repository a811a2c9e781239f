#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include <string_view>
#include "firn/metadata/client.h"

/// The entry store: small values under (scope, kind, key), each with a revision.
///
/// Commands need feature level 2. Below it, queries find no entries. All are linearizable.
/// The members of commands are stored in the log by position (wire.h): append only.
namespace firn::metadata {

/// A scope is the id of a bucket, whose entries live in its metadata group and are dropped with it, or one of these.
inline constexpr BucketId kClusterScope{};
constexpr BucketId group_scope(GroupId group) { return {group_mark(group)}; }

/// A bucket's S3 setting is the entry (bucket, kSettingKind, subresource).
inline constexpr std::string_view kSettingKind = "s3-setting";

/// Identifies one write. Rises within a metadata group and is never reused, not even after a delete or a restore.
using Revision = std::uint64_t;
inline constexpr Revision kAbsent = 0;

inline constexpr std::size_t kEntryKindBytesMax = 64;
inline constexpr std::size_t kEntryKeyBytesMax = 2048;
inline constexpr std::size_t kEntryValueBytesMax = 256 << 10;
inline constexpr std::size_t kEntryChangesMax = 128;
/// A page of any typed listing ends at this many rows, or after the row that passes this many bytes.
inline constexpr std::uint32_t kPageRowsMax = 1000;
inline constexpr std::size_t kPageBytesMax = 4 << 20;

struct Entry {
  std::string key;
  std::string value;
  Revision revision = kAbsent;
  UnixMs modified_ms = 0;
};

struct EntryChange {
  enum class Action : std::uint8_t { check = 0, put = 1, remove = 2 };
  Action action = Action::check;
  std::string kind;  ///< Not empty, and without a zero byte.
  std::string key;
  std::string value;                 ///< For `put`. May be empty.
  std::optional<Revision> expected;  ///< kAbsent: the entry must not exist. Unset: no condition.
};

/// A precondition of a job's command: Errc::stale_attempt unless this entry exists with this revision. The entry must
/// be in the command's metadata group.
struct EntryFence {
  BucketId scope;
  std::string kind, key;
  Revision revision = kAbsent;
};

/// Command: checks all conditions, then makes all changes or none. Returns the revision of the entries it wrote.
/// Errc::revision_mismatch, stale_attempt, no_such_bucket; invalid_argument above a limit or for an entry named twice.
struct ChangeEntries {
  using Response = Revision;
  BucketId scope;
  std::vector<EntryChange> changes;
  std::optional<EntryFence> fence;
  /// If not empty, a repeat with the same token within an hour changes nothing and returns the first response.
  std::string token;
};

/// Executes `command` under a random token, and repeats it a few times while the outcome is Errc::ambiguous. The
/// changes are made at most once.
Task<Revision> change_entries(Client& client, ChangeEntries command);

/// Query: one entry, if it exists. Cheap enough for the request path: a recently used entry is read from memory on the
/// calling thread, after the same barrier as any read in a cluster. Errc::no_such_bucket.
struct GetEntry {
  using Response = std::optional<Entry>;
  BucketId scope;
  std::string kind, key;
};

template <class Row>
struct Page {
  std::vector<Row> rows;
  bool truncated = false;  ///< More rows follow the last one.
};

/// Query: the entries of one kind in key order, from one snapshot. Errc::no_such_bucket.
struct ListEntries {
  using Response = Page<Entry>;
  BucketId scope;
  std::string kind;
  std::string prefix;
  std::optional<std::string> start_after;
  std::uint32_t limit = kPageRowsMax;
};

}  // namespace firn::metadata
