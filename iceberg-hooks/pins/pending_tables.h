#pragma once

#include <chrono>
#include <map>
#include <optional>

#include "firn/jobs/job.h"
#include "release_queue.h"

namespace firn::iceberg {

/// Decides when the background works on a pending table.
///
/// Threads: one coroutine. Memory: an entry for each table that was pending in the last pass.
class PendingSchedule {
 public:
  using TimePoint = std::chrono::steady_clock::time_point;

  /// Call it for every pending table in each pass.
  bool is_due(const metadata::Table& table, TimePoint now);
  void record_failure(const metadata::Table& table, TimePoint now);
  /// Forgets the tables that this pass did not see.
  void end_pass();

 private:
  struct Entry {
    TimePoint first_seen, changed, retry;
    metadata::Revision unsettled = metadata::kAbsent, version = metadata::kAbsent;
    metadata::TableState state = metadata::TableState::live;
    std::uint64_t failures = 0;
    bool seen = true;
  };
  std::map<metadata::TableId, Entry> entries_;
};

/// One step of the job: a pass over the pending tables of a metadata group. A table that fails does not fail the step.
Task<jobs::Outcome> release_due_tables(PinContext& context, ReleaseQueue& queue, PendingSchedule& schedule,
                                       jobs::Run& run);

}  // namespace firn::iceberg
