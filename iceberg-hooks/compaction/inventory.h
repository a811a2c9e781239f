#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <memory>
#include <set>
#include <span>
#include <string>
#include <unordered_map>
#include <vector>

#include "firn/base/result.h"
#include "firn/iceberg/compaction.h"
#include "firn/iceberg/table_job.h"
#include "firn/iceberg/worker.h"
#include "indexer.h"
#include "view.h"

namespace firn::iceberg::compaction {

/// Follows the head of a table's main branch. It reads only the manifests that neither it nor an earlier job on this
/// node has indexed.
///
/// Threads: the job's coroutine. Memory: about 250 bytes for each live file, and up to 32 MiB of complete entries.
/// Errors: Errc::unprocessable, with a reason for operators, if the manifests cannot be used.
class Inventory {
 public:
  /// Without a worker, position delete files that name several data files stay unscoped.
  Inventory(const TableJob& job, const CompactionOptions& options, Worker* worker)
      : job_(job), options_(options), worker_(worker) {}

  /// All delete manifests of a snapshot, and some of its data manifests.
  struct Selection {
    std::int64_t snapshot_id = 0;
    std::set<std::uint64_t> manifests;  ///< By the low half of their path's id.
  };

  /// Loads the table. A selection takes the place of the head, and its view is empty if the snapshot has expired.
  Task<std::shared_ptr<const View>> refresh(const Selection* selection = nullptr);
  /// Loads the table, and returns a view of only the manifests that `base` does not have. Null if the table has lost
  /// one of the manifests of `base`. The cost does not grow with the data files of `base`.
  Task<std::shared_ptr<const View>> additions_to(const View& base);

  using Visitor = std::function<Result<>(const LiveFile&, const ManifestEntry&)>;
  /// Calls `visit` for each live entry, on the blocking pool unless there are few.
  Task<> for_each_entry(const ManifestIndex& manifest, const Visitor& visit);
  /// The complete entries of `files`. Only data files of at least `statistics_from_bytes` keep their statistics.
  Task<IdMap<ManifestEntry>> entries_of(std::span<const LiveFile* const> files, std::int64_t statistics_from_bytes);

 private:
  struct Scan;
  struct KeptEntries {
    std::vector<ManifestEntry> live;
    std::size_t bytes = 0;
    bool complete = true;
  };

  Task<Scan> scan_head(const Selection* selection = nullptr);
  Task<> index_all(Scan& scan, ManifestContent content);
  Task<std::shared_ptr<const ManifestIndex>> build_index(const Scan& scan, const ManifestFile& manifest);
  Task<> add_batch(const Scan& scan, Indexer& indexer, KeptEntries& kept, std::vector<ManifestEntry> batch);
  Task<> resolve_scopes(const Indexer& indexer, ManifestIndex& index);
  void adopt(std::shared_ptr<const View> view);

  const TableJob& job_;
  const CompactionOptions& options_;
  Worker* worker_;
  std::shared_ptr<const View> view_;
  std::unordered_map<std::string, std::shared_ptr<const ManifestIndex>> indexes_;  // For `view_`, by key.
  std::unordered_map<std::string, KeptEntries> kept_;                              // By the index's key.
  std::size_t kept_bytes_ = 0;
  std::size_t reference_failures_ = 0;
};

}  // namespace firn::iceberg::compaction
