#pragma once

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <string_view>

#include "firn/base/clock.h"
#include "firn/base/result.h"
#include "firn/iceberg/table_access.h"
#include "firn/metadata/client.h"
#include "firn/metadata/entries.h"

namespace firn {
class Runtime;
namespace objects {
class Store;
}
}  // namespace firn

namespace firn::iceberg {

/// The scheduler as a running job sees it.
class JobControl {
 public:
  virtual ~JobControl() = default;
  /// Call between batches. Sleeps as long as the CPU budget requires. Errc::cancelled or stale_attempt: return at once.
  virtual Task<> checkpoint() = 0;
  /// As `checkpoint`, but it never sleeps.
  virtual Result<> check_interruption() const { return Unit{}; }
  /// Before an idle wait: another job may use this one's slot, unless the jobs that have lent theirs are
  /// too many, or hold the state of too many files. Returns whether it is lent.
  virtual bool lend_slot(std::size_t /*files*/) { return false; }
  /// After `lend_slot`, before further heavy work: waits for a free slot. Fails as `checkpoint` does.
  virtual Task<> reclaim_slot() { co_return Unit{}; }
  /// Call before creating an object or an upload, so that it can be deleted if this node is lost.
  virtual Task<> announce_file(std::string_view /*key*/) { co_return Unit{}; }
  /// Counts CPU time against the budget.
  virtual void charge(std::chrono::nanoseconds cpu) = 0;
  /// `unit` is a plural noun, such as "files". `total` is 0 if unknown.
  virtual void set_progress(std::uint64_t done, std::uint64_t total, std::string_view unit) = 0;
  /// `reason` completes "Waiting for" in the job's status. Empty: the job works again.
  virtual void set_waiting(std::string_view /*reason*/) {}
};

/// The context for reading a table's files.
struct FileReading {
  Runtime& runtime;
  objects::Store& store;
  JobControl& control;
  metadata::Bucket bucket;         ///< Holds the table's location. No other bucket is read or written.
  metadata::ReadToken token = {};  ///< Empty for a job.
};

/// One run of a maintenance job on one table. The scheduler runs one job of a table at a time, and none on a table
/// that is not fully pinned or whose location holds a Delta or Hudi table. A former attempt may still be running on a
/// node that was cut off, so every step must be safe beside a repeat of itself.
///
/// Threads: one coroutine on an io thread. CPU-heavy work belongs on the blocking pool.
struct TableJob : FileReading {
  const Clock& clock;
  TableAccess& table;
  bool dry_run = false;  ///< Report what would happen, and write nothing.
  bool manual = false;   ///< Requested by an administrator: thresholds and quiet periods do not apply.
  /// For metadata commands in the bucket's group. Unset for a table of a remote catalog.
  std::optional<metadata::EntryFence> fence = {};
  /// A path with a final slash, or empty. An administrator has declared it to be the table's, beside its location.
  std::string extra_location = {};
};

/// The result of a job that did not fail.
struct JobReport {
  bool changed = false;  ///< In a dry run: it would have.
  /// One sentence for operators, also if nothing was done: "No partition has 5 small files."
  std::string reason;
  /// In snake case, such as `files_removed`. The names appear in JSON and in metrics, so they must not change.
  std::map<std::string, std::uint64_t> counts;
  /// The number of files that were left alone, by reason. At most 20 reasons.
  std::map<std::string, std::uint64_t> skipped;
  /// When the job has more to do even if no commit follows.
  std::optional<UnixMs> due_again;
  /// The files that were due for compaction and stayed under a hold, and the hold's description.
  std::uint64_t held_files = 0;
  std::string hold = {};
};

}  // namespace firn::iceberg
