#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>

#include "batch.h"
#include "firn/iceberg/handover.h"
#include "planner.h"

namespace firn::iceberg::compaction {

/// Chooses the moment of a job's commits: when no hold binds them, which may be directly behind a writer's commit. See
/// docs/internals/decisions/0074.
///
/// Threads: the job's coroutine.
class CommitTiming {
 public:
  enum class Decision : std::uint8_t {
    send,
    reload,   ///< The table has changed.
    give_up,  ///< A hold is not about to end.
    cancel,   ///< Compaction was turned off during the wait.
  };

  explicit CommitTiming(Context& context) : context_(context) {}

  /// Before the first `decide` for a batch. If the writer's commit has invalidated the previous batch, its response
  /// still waits, so that a quick repeat can follow it.
  void begin(const Plan& plan, const Batch& batch);

  /// For a commit that is ready to follow the head of `table`. It may wait for a writer. `view` has the files of that
  /// version, or of an earlier one.
  Task<Decision> decide(const TableMetadata& table, const View& view);
  /// After a commit, and at the end of the job: releases the writer's response.
  Task<> release();

 private:
  /// Sets `offered_` if a writer makes such a commit by `deadline`.
  Task<> await_writer(Opening opening, UnixMs deadline, std::size_t live_files);
  bool must_yield() const { return !lent_ && context_.should_yield(); }

  Context& context_;
  Holds quiet_periods_;               // For the batch's partitions.
  Gain gain_ = Gain::small;           // Of the batch's plan.
  std::int64_t oldest_input_ = 0;     // Its file sequence number.
  std::optional<Handover> handover_;  // Set by the first wait.
  Opening offered_ = Opening::none;
  bool lent_ = false;
  int waits_ = 0;
};

}  // namespace firn::iceberg::compaction
