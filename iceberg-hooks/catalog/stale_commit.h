#pragma once

#include <boost/json/array.hpp>
#include <boost/json/object.hpp>
#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "firn/iceberg/catalog.h"
#include "firn/iceberg/manifest_list.h"

namespace firn::iceberg {

/// A commit that adds snapshots to a branch, and has missed only Firn's compactions and row retention. Or one that
/// replaces the table, and so has neither a base nor a head. All pointers are into the table and the request.
struct StaleCommit {
  std::string branch;
  const boost::json::object* base = nullptr;  ///< The snapshot that the writer asserts.
  const boost::json::object* head = nullptr;
  std::vector<const boost::json::object*> added;  ///< Each is the parent of the next.
  boost::json::array requirements;                ///< The request's, with `head` in place of `base`. They hold.
  bool missed_deletes = false;                    ///< One of the compactions has added delete files.
  bool missed_retention = false;                  ///< Rows were removed, so the commit may add only data files.
};

/// Decides from the JSON alone. Nothing if `commit` is malformed, conflicts in another way, or has an update that a
/// retry might not repeat.
std::optional<StaleCommit> find_stale_commit(const TableMetadata& table, const TableCommit& commit);

/// Gives the snapshots of a stale commit the parents, numbers and totals that the writer's own retry would.
class SnapshotMover {
 public:
  /// The arguments must outlive this object.
  SnapshotMover(const TableMetadata& table, const StaleCommit& stale);

  /// For the manifest list of the next snapshot.
  ManifestListOptions next_list() const;
  /// `added_rows` are the row ids that this list assigns.
  void move_next(const std::string& manifest_list, std::int64_t added_rows);
  /// `updates` with the moved snapshots. All must have been moved.
  Result<boost::json::array> moved_updates(boost::json::array updates) const;

 private:
  /// The next snapshot's parent, or null.
  const boost::json::object* parent() const { return moved_.empty() ? stale_.head : &moved_.back(); }

  const StaleCommit& stale_;
  int format_version_;
  std::int64_t sequence_number_, next_row_id_;
  std::vector<boost::json::object> moved_;
};

}  // namespace firn::iceberg
