#pragma once

#include <cstdint>
#include <functional>
#include <string>
#include <string_view>
#include <vector>

#include "firn/iceberg/manifest.h"
#include "firn/iceberg/table_job.h"
#include "firn/iceberg/visited_paths.h"

namespace firn::iceberg::cleanup {

/// Some snapshots of a table, with their statistics files.
struct Roots {
  std::vector<SnapshotFiles> snapshots;
  std::vector<std::string> statistics;
};
/// `selects` receives a snapshot id.
Roots select_roots(const TableMetadata& table, const std::function<bool(std::int64_t)>& selects);
/// All roots in a metadata file of the job's bucket. Empty if the file is missing or invalid.
Task<Roots> read_roots(const TableJob& job, std::string key);

/// Reports the paths that snapshots reach, as they are written. Unlike the walk that pins files, it leaves out no
/// path, and treats a manifest that is encrypted or outside the bucket as unreadable. Each list and manifest is read
/// once; a data file may be reported more than once.
///
/// Threads: one coroutine. Memory: one list, one manifest, and a digest for each list and manifest visited.
class SnapshotWalk {
 public:
  /// Each kind of file is named by the next.
  enum class Level : std::uint8_t { leaf, manifest, manifest_list };
  using Sink = std::function<Task<>(Level, std::vector<std::string> paths)>;
  struct Options {
    /// Otherwise an unreadable file ends the walk with Errc::unprocessable, and the walk must not be used again.
    bool skip_unreadable = false;
    /// Manifests for which this is true are neither read nor reported. May be empty.
    std::function<bool(std::string_view path)> skip_manifest;
  };

  SnapshotWalk(const TableJob& job, Sink sink, Options options);

  Task<> visit(const Roots& roots);
  bool has_visited(Level level, std::string_view path) const;

 private:
  Task<> visit_snapshot(const SnapshotFiles& snapshot);
  Task<> report_entries(std::vector<ManifestEntry> entries);
  Result<> tolerate(const Error& failure) const;

  const TableJob& job_;
  Sink sink_;
  Options options_;
  VisitedPaths lists_, manifests_;
  bool sink_failed_ = false;
};

}  // namespace firn::iceberg::cleanup
