#pragma once

#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <vector>

#include "firn/iceberg/reachable_set.h"
#include "retention.h"
#include "snapshot_walk.h"
#include "table_scope.h"

namespace firn::iceberg::cleanup {

/// The keys that must stay: all that the table reaches, its logged metadata files, and all that registered tables of
/// the bucket reach while they are not pinned yet. It errs only towards "live". A key counts as reached in every
/// spelling that a reader might resolve to it.
///
/// A table with more files than fit in memory takes several passes, each of which decides a part of the keys:
///
///     do { refresh(); ...is_unreachable(key)... } while (next_pass());
///
/// Threads: one coroutine. Memory: at most 40 MiB, and that of two SnapshotWalks.
class LiveFiles {
 public:
  LiveFiles(const TableJob& job, TableScope scope);
  LiveFiles(const LiveFiles&) = delete;
  LiveFiles& operator=(const LiveFiles&) = delete;

  /// From the next refresh on, treats these snapshots as expired. Files that are live already stay so.
  void assume_expired(SnapshotIds snapshots);
  /// From the next refresh on, also keeps the files of `roots`, as far as they can be read.
  void keep(Roots roots) { kept_.push_back(std::move(roots)); }

  /// Loads the table and adds the files of its new snapshots. Errc::unprocessable if any of its manifests cannot be
  /// read, or if its scope has changed.
  Task<> refresh();

  /// Both are false for a key that another pass decides.
  bool is_unreachable(std::string_view key) const;
  bool is_live(std::string_view key) const;
  /// Whether the manifest belongs to the table, and all its files are live.
  bool has_manifest(std::string_view path) const;

  /// Begins the next pass. After the last one it returns false and goes back to the first.
  bool next_pass();

 private:
  void start_pass(ReachableSet keys);
  void restart_walk();
  Task<> add_table(const TableVersion& version);
  Task<> add_unpinned_tables();
  Task<> add(SnapshotWalk::Level level, std::vector<std::string> paths);
  void add_batch();
  void add_path(std::string_view path);

  const TableJob& job_;
  TableScope scope_;
  SnapshotIds expired_;
  std::vector<Roots> kept_;
  ReachableSet keys_;
  ReachableSet names_;                // The file names of paths that are not plainly in the bucket.
  std::vector<std::string> unadded_;  // Paths that are in neither set yet.
  bool first_pass_ = true;
  std::optional<SnapshotWalk> table_walk_, kept_walk_;
  std::size_t kept_visited_ = 0;
  std::string table_visited_;             // A metadata location.
  std::set<std::string> others_visited_;  // Metadata locations.
};

}  // namespace firn::iceberg::cleanup
