#pragma once

#include <boost/json/array.hpp>
#include <boost/json/object.hpp>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "firn/base/result.h"
#include "firn/iceberg/metadata_file.h"
#include "firn/iceberg/snapshot_history.h"

namespace firn::iceberg {

/// If this table property is "true", the metadata files that have left the log are removed even without a policy. If it
/// is "false", no expiry removes them. See docs/internals/decisions/0084.
inline constexpr std::string_view kExpireMetadataProperty = "firn.expire.metadata-files";
inline constexpr std::string_view kDeleteAfterCommitProperty = "write.metadata.delete-after-commit.enabled";

/// The files that one snapshot names directly.
struct SnapshotFiles {
  std::int64_t id = 0;
  std::string manifest_list;           ///< Empty if the snapshot lists `manifests` instead (format 1).
  std::vector<std::string> manifests;  ///< Empty if the snapshot has a manifest list.
  std::optional<std::int64_t> parent_id;
  bool encrypted = false;  ///< The manifest list is encrypted with a table key.
};

/// Whether a snapshot of a validated document is a compaction by Firn, which changes no row.
bool is_own_compaction(const boost::json::object& snapshot);
/// Whether it is a writer's delete or overwrite, which fails if a compaction replaces its files first. An upsert by
/// equality deletes is none.
bool changes_files(const boost::json::object& snapshot);

/// A validated Iceberg table metadata document of format 1, 2 or 3. Unknown members are kept.
///
/// Threads: immutable, so any thread may read it. No call blocks, but the cost grows with the document.
/// Errors: Errc::invalid_argument for malformed input, and Errc::commit_conflict when the client must refresh and
/// retry. Each error carries a message for the client.
class TableMetadata {
 public:
  /// Reads a metadata file, plain or gzip. Members that older writers omit are filled in.
  static Result<TableMetadata> parse(std::string_view file);
  /// Builds a new table from a CreateTableRequest. Field ids, the spec id and the sort order id are assigned afresh.
  static Result<TableMetadata> create(const boost::json::object& request, const Creation& creation);
  /// Builds a new table from the updates that complete a staged creation.
  static Result<TableMetadata> create_from_updates(const boost::json::array& updates, const Creation& creation);
  /// Checks the requirements of a commit. `table` is null if the table does not exist.
  static Result<> check(const TableMetadata* table, const boost::json::array& requirements);

  /// Applies the updates of a commit. Returns nothing if they change nothing. `own_file` enters the metadata log.
  Result<std::optional<TableMetadata>> apply(const boost::json::array& updates, std::string_view own_file, UnixMs now,
                                             bool is_by_job = false) const;

  /// For a result of `apply`: whether its snapshots begin with all those of the metadata before, unchanged.
  bool extends_snapshots() const { return extends_snapshots_; }

  int format_version() const;
  /// Empty for a format 1 table that has none. Its first commit may assign one.
  std::string_view uuid() const;
  /// Has no trailing slash.
  std::string_view location() const;
  std::optional<std::string_view> property(std::string_view name) const;
  std::optional<std::int64_t> current_snapshot_id() const;
  std::vector<SnapshotFiles> snapshots() const;
  /// Paths of the table statistics and partition statistics files.
  std::vector<std::string> statistics_files() const;
  /// Paths in the metadata log, oldest first.
  std::vector<std::string> previous_metadata_files() const;

  /// All members but the two of `history`.
  const boost::json::object& json() const { return document_; }
  const SnapshotHistory& history() const { return history_; }
  /// A copy of the document with its history.
  boost::json::object complete_json() const;
  std::string serialize() const;
  /// As `serialize`, with only the snapshots that a branch or tag names.
  Result<std::string> serialize_referenced() const;

 private:
  /// The snapshots and log entries of `document` follow those of `earlier`.
  explicit TableMetadata(boost::json::object document, SnapshotHistory earlier = {}, bool extends_snapshots = false);

  boost::json::object document_;
  SnapshotHistory history_;
  bool extends_snapshots_;
};

}  // namespace firn::iceberg
