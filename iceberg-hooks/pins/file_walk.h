#pragma once

#include <cstdint>
#include <functional>
#include <optional>
#include <set>
#include <string_view>
#include <utility>
#include <vector>

#include "firn/iceberg/visited_paths.h"
#include "warehouse_files.h"

namespace firn::iceberg {

struct SnapshotManifests {
  std::vector<NamedFile> files;
  std::optional<VersionOrder> list_order;
};
/// The manifests of a snapshot that are in the warehouse. None if its list is encrypted or elsewhere.
Task<SnapshotManifests> manifests_of(const WarehouseFiles& files, const SnapshotFiles& snapshot);

/// Reports the files of a warehouse that snapshots reach: manifest lists, manifests, and the files of ADDED and
/// EXISTING entries. Each list and manifest is read once, and reported after its contents. Encrypted ones are reported
/// but not read. A data file may be reported more than once.
///
/// Threads: one coroutine. Memory: one manifest list, and a digest for each list and manifest visited.
class FileWalk {
 public:
  /// Receives at most kPinFilesMax files at a time. Lists and manifests carry the version that was read.
  using Sink = std::function<Task<>(std::vector<metadata::PinnedFile>)>;
  struct Options {
    /// Called for each file before it is read or reported. May be empty.
    std::function<Task<>(std::string_view key)> may_read;
    /// Continues past missing and malformed files, and keeps the first such error in `damage()`.
    bool tolerate_damage = false;
    /// If set, receives the keys of the first 50,000 ADDED data files.
    std::set<std::string>* added_data = nullptr;
  };

  FileWalk(const WarehouseFiles& files, Sink sink, Options options);

  /// Treats the manifests of `snapshot` as visited. Does nothing if its manifest list is damaged.
  Task<> exclude_manifests(const SnapshotFiles& snapshot);
  Task<> visit(const SnapshotFiles& snapshot);
  /// Reports a file that names no others, if it is in the warehouse.
  Task<> visit_path(std::string_view path);
  /// Visits all snapshots and statistics files.
  Task<> visit_all(const TableRoots& roots);

  const std::optional<Error>& damage() const { return damage_; }
  /// Whether a visited manifest adds a position delete file or a deletion vector.
  bool saw_position_deletes() const { return saw_position_deletes_; }
  /// Whether one adds a data file with a sequence number of its own, as a compaction does.
  bool saw_backdated_data() const { return saw_backdated_data_; }

 private:
  using Kind = WarehouseFiles::Kind;

  Result<> tolerate(Error failure);
  Task<> visit_manifest(const NamedFile& manifest);
  Task<> report(std::string key, std::optional<VersionOrder> order);
  Task<> report_all(std::vector<NamedFile> files);

  const WarehouseFiles& files_;
  Sink sink_;
  Options options_;
  VisitedPaths lists_, manifests_;
  std::optional<Error> damage_;
  bool saw_position_deletes_ = false, saw_backdated_data_ = false;
};

/// Whether `after` lacks a manifest list, manifest or statistics file that `before` names directly.
bool removes_roots(const TableRoots& before, const TableRoots& after);

}  // namespace firn::iceberg
