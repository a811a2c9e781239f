#pragma once

#include <chrono>
#include <cstdint>
#include <functional>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "firn/base/result.h"
#include "firn/iceberg/cleanup.h"
#include "firn/iceberg/table_job.h"

namespace firn::tiers {
class Mover;
}

/// Moves the files of a table of the built-in catalog to tiers and back (docs/internals/decisions/0053).
namespace firn::iceberg {

struct BucketTiering {
  /// The bucket has a transition rule, or objects in a tier. Otherwise only a table with a policy needs the job.
  bool is_in_use = false;
  metadata::Revision rules_revision = metadata::kAbsent;
};
Task<BucketTiering> read_bucket_tiering(metadata::Client& client, BucketId bucket);

struct ColdPartitionPolicy {
  std::string tier;
  std::chrono::milliseconds after{};  ///< From the end of the partition's period.
};

struct TieringOptions {
  tiers::Mover* mover = nullptr;
  std::chrono::milliseconds day = std::chrono::hours(24);  ///< The day of the lifecycle rules.
  std::optional<ColdPartitionPolicy> cold_partitions = {};
  std::optional<ExpiryOptions> expiry = {};  ///< Set if snapshots expire automatically.
  /// Asked after each batch, if set. True: return now, with `due_again` if work is left.
  std::function<bool()> should_yield = {};
  std::function<bool()> stopping = [] { return false; };  ///< True ends an upload.
};

struct FileTotals {
  std::uint64_t files = 0, bytes = 0;
};

/// Passed from one run to the next. Stored by position: append only.
struct TieringState {
  /// Pairs of a snapshot id and a time.
  using Departures = std::vector<std::pair<std::int64_t, UnixMs>>;

  std::vector<std::int64_t> heads;  ///< The snapshots that the branches named at `checked_ms`. Sorted.
  UnixMs checked_ms = 0;
  /// When snapshots were seen to stop being a head, if the table's metadata shows no such time.
  Departures departures;
  UnixMs scan_due_ms = 0;  ///< Before this time, a run reads only the manifests that are new in a head.
  UnixMs scanned_ms = 0;
  FileTotals data, tiered;  ///< The data files of all snapshots at `scanned_ms`, and those of them in a tier.

  void require_scan() { scan_due_ms = 0; }
};

/// Recalls the files that must be local, and then moves those that are due. The caller stores `state`, also after a
/// failure, and calls `require_scan` after a lost attempt or a change of the rules or options.
///
/// Memory: about 60 bytes for each file of the table, and 50,000 pending moves.
Task<JobReport> tier_table(const TableJob& job, const TieringOptions& options, TieringState& state);

}  // namespace firn::iceberg
