#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "firn/metadata/entries.h"

/// The rows, commands and queries of the table catalog. A warehouse is a bucket.
///
/// All need feature level 2, are linearizable, and return Errc::no_such_bucket for a deleted bucket and
/// invalid_argument above a limit. Members of rows and commands are stored by position (wire.h): append only.
namespace firn::metadata {

/// Levels and names are not empty and have no byte below 0x20.
using NamespaceName = std::vector<std::string>;
inline constexpr std::size_t kNamespaceLevelsMax = 16;
inline constexpr std::size_t kCatalogNameBytesMax = 255;
/// Limits a namespace's properties and a table's policy.
inline constexpr std::size_t kCatalogValueBytesMax = 128 << 10;
/// Limits each location, uuid and object key.
inline constexpr std::size_t kCatalogPathBytesMax = 4096;
inline constexpr std::size_t kTableChangesMax = 100;
/// Limits `pins` and `unpin` in one TableChange. A larger commit pins ahead with PinFiles.
inline constexpr std::size_t kCommitFilesMax = 128;
/// Limits the files in PinFiles, ReleaseFiles and GetPins.
inline constexpr std::size_t kPinFilesMax = 1000;
inline constexpr std::size_t kIdempotencyKeyBytesMax = 256;
inline constexpr std::size_t kOutcomeBytesMax = 16 << 10;

struct Namespace {
  NameValues properties;
  Revision version = kAbsent;
};

/// Random, chosen by the proposer. Not the table's uuid: a table that is registered again gets another id.
using TableId = Uuid;
enum class TableKind : std::uint8_t { table = 0, view = 1 };
enum class TableState : std::uint8_t {
  live = 0,
  staged = 1,   ///< Has files pinned ahead of its first commit, and no name yet.
  dropped = 2,  ///< Its pins are void. The row stays until they are released.
};

/// Tables and views share one set of names.
struct TableName {
  NamespaceName levels;
  std::string name;
  friend bool operator==(const TableName&, const TableName&) = default;
};

/// The part of a table's row that a commit replaces.
struct TablePointer {
  std::string uuid;
  std::string metadata_location;
  /// The key prefix that the table owns in its bucket: empty (the whole bucket) or ending in '/'. Unset: none.
  std::optional<std::string> location;
};

struct Table {
  BucketId bucket;
  TableId id;
  TableKind kind = TableKind::table;
  TableState state = TableState::live;
  TableName name;
  TablePointer pointer;
  Revision version = kAbsent;   ///< The revision of the last commit, or of staging or dropping the table.
  Revision releases = kAbsent;  ///< The revision of the last ReleaseFiles with a key, or of the row's creation.
  /// kAbsent if settled. Otherwise the revision of the last command that may have left pins on unreachable files.
  Revision unsettled = kAbsent;
  UnixMs unsettled_ms = 0;   ///< The time of that command.
  UnixMs modified_ms = 0;    ///< The time of `version`.
  bool fully_pinned = true;  ///< False while a registered table is being pinned.
  bool guard_off = false;    ///< Pins are kept but not enforced.
  bool purge = false;        ///< Dropped with a request to delete its files.
  std::string policy;        ///< Opaque here.

  /// Whether ListPendingTables returns it.
  bool is_pending() const { return state != TableState::live || unsettled != kAbsent || !fully_pinned; }
};

/// With a key, a command that succeeds stores `outcome` in the same apply and keeps it for a day. A command whose key
/// is already stored changes nothing and returns the stored outcome as `replayed`.
struct Idempotency {
  std::string key;
  std::string outcome;
};
struct CatalogChange {
  Revision revision = kAbsent;  ///< The new `version` of what was created or updated.
  std::optional<std::string> replayed;
};

/// An object of the warehouse's bucket.
struct PinnedFile {
  std::string key;
  std::optional<VersionOrder> order;  ///< If set, another version of the object counts as missing.
};

// --- commands ---

/// Creates a namespace and its missing ancestors, or replaces its properties.
/// Errc::already_exists (create); no_such_namespace, revision_mismatch (update).
struct PutNamespace {
  using Response = CatalogChange;
  BucketId bucket;
  NamespaceName levels;
  NameValues properties;
  Revision expected_version = kAbsent;  ///< kAbsent: create.
  Idempotency idempotency;
};

/// Errc::no_such_namespace; namespace_not_empty while it has tables, views or namespaces.
struct DropNamespace {
  using Response = CatalogChange;
  BucketId bucket;
  NamespaceName levels;
  Idempotency idempotency;
};

struct TableChange {
  enum class Action : std::uint8_t {
    check = 0,   ///< Only compares `expected_version`.
    create = 1,  ///< Also completes a staged row. To register a table, create it with `needs_pinning`.
    update = 2,
  };
  Action action = Action::check;
  TableId id;
  TableKind kind = TableKind::table;
  TableName name;                       ///< For `create`.
  Revision expected_version = kAbsent;  ///< For `check` and `update`.
  TablePointer pointer;
  std::vector<PinnedFile> pins;    ///< Files that become reachable, including the new metadata file.
  std::vector<std::string> unpin;  ///< Keys that stop being reachable, such as the previous metadata file.
  bool unsettle = false;           ///< The commit removes snapshots or statistics.
  /// Required after pinning ahead: `releases` as the first PinFiles returned it.
  std::optional<Revision> expected_releases;
  /// Settles the table if this still is its `unsettled`. Compared before `unsettle` takes effect.
  Revision settles = kAbsent;
  /// Clears `fully_pinned`: existing files are pinned later. The location must not overlap that of a pending purge.
  bool needs_pinning = false;
  bool guard_off = false;  ///< For `create`.
};

/// Makes all changes or none. With no changes it only stores the idempotency outcome.
/// Errc::no_such_namespace, already_exists (name or id), no_such_table, no_such_view, location_conflict,
/// revision_mismatch (the version moved, or one of `entries`), precondition_failed (`releases` moved: pin ahead again),
/// missing_table_file (the message names the key), stale_attempt.
struct CommitTables {
  using Response = CatalogChange;
  BucketId bucket;
  std::vector<TableChange> changes;
  Idempotency idempotency;
  std::vector<EntryChange> entries;  ///< In the bucket's scope.
  std::optional<EntryFence> fence;
};

/// Errc::no_such_table or no_such_view; no_such_namespace and already_exists for the target.
struct RenameTable {
  using Response = CatalogChange;
  BucketId bucket;
  TableKind kind = TableKind::table;
  TableName source, target;
  Idempotency idempotency;
};

/// Frees the name and the location at once. The row stays, as `dropped`, if it has pins or `purge` is set.
/// Errc::no_such_table or no_such_view; revision_mismatch (the name has another id or version).
struct DropTable {
  using Response = CatalogChange;
  BucketId bucket;
  TableKind kind = TableKind::table;
  TableName name;
  bool purge = false;
  Idempotency idempotency;
  TableId expected_id;
  Revision expected_version = kAbsent;  ///< kAbsent: neither id nor version is compared.
};

/// Changes the members that are set. `version` stays. Errc::no_such_table.
struct ConfigureTable {
  using Response = Table;
  BucketId bucket;
  TableId id;
  std::optional<bool> guard_off;
  std::optional<std::string> policy;
};

/// Pins existing objects and makes the table unsettled. Pinning twice is harmless.
/// Errc::no_such_table (also if dropped), missing_table_file, stale_attempt.
struct PinFiles {
  using Response = Table;
  BucketId bucket;
  TableId id;
  std::vector<PinnedFile> files;
  bool skip_missing = false;
  bool stage = false;  ///< Creates a staged row if there is no row.
  std::optional<EntryFence> fence;
};

/// Removes pins that were found unreachable at `version`. Works in every state of the table.
/// Errc::no_such_table, revision_mismatch (the version moved), stale_attempt.
struct ReleaseFiles {
  using Response = Table;
  BucketId bucket;
  TableId id;
  Revision version = kAbsent;
  std::vector<std::string> keys;
  /// The table's `unsettled` as read before its pins were listed. Settles a live table if it is unchanged.
  Revision settles = kAbsent;
  bool fully_pinned = false;  ///< Sets `fully_pinned`.
  bool forget = false;        ///< Removes the row of a dropped or staged table if no pins remain.
  std::optional<EntryFence> fence;
};

// --- queries ---

/// Errc::no_such_namespace.
struct GetNamespace {
  using Response = Namespace;
  BucketId bucket;
  NamespaceName levels;
};

/// The last level of each direct child, in byte order. Errc::no_such_namespace.
struct ListNamespaces {
  using Response = Page<std::string>;
  BucketId bucket;
  NamespaceName parent;  ///< Empty: the top level.
  std::string start_after;
  std::uint32_t limit = kPageRowsMax;
};

/// The live table or view of that name. Errc::no_such_table, or no_such_view if `kind` asks for a view.
struct GetTable {
  using Response = Table;
  BucketId bucket;
  TableName name;
  std::optional<TableKind> kind;  ///< Unset: either.
};

/// In any state. Errc::no_such_table.
struct GetTableById {
  using Response = Table;
  BucketId bucket;
  TableId id;
};

/// The tables, or the views, of one namespace in name order. Errc::no_such_namespace.
struct ListTables {
  using Response = Page<Table>;
  BucketId bucket;
  NamespaceName levels;
  TableKind kind = TableKind::table;
  std::string start_after;
  std::uint32_t limit = kPageRowsMax;
};

/// Tables that are unsettled, not fully pinned, staged or dropped, ordered by bucket and id.
struct ListPendingTables {
  using Response = Page<Table>;
  BucketId scope;         ///< A bucket, or `group_scope` for all buckets of a metadata group.
  BucketId after_bucket;  ///< With `after_id`: the last row of the previous page. Zero: from the start.
  TableId after_id;
  std::uint32_t limit = kPageRowsMax;
};

/// The keys that a table pins, in key order.
struct ListPins {
  using Response = Page<std::string>;
  BucketId bucket;
  TableId id;
  std::string start_after;
  std::uint32_t limit = kPageRowsMax;
};

/// For each key, the tables that pin it, including dropped ones and those without a guard.
struct GetPins {
  using Response = std::vector<std::vector<TableId>>;
  BucketId bucket;
  std::vector<std::string> keys;
};

/// The outcome stored under an idempotency key, if any.
struct GetOutcome {
  using Response = std::optional<std::string>;
  BucketId bucket;
  std::string key;
};

}  // namespace firn::metadata
