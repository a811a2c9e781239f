#pragma once

#include <chrono>
#include <cstddef>
#include <optional>
#include <set>
#include <string>
#include <string_view>

#include "firn/base/result.h"
#include "firn/iceberg/job_space.h"
#include "firn/iceberg/table_job.h"
#include "firn/iceberg/worker_options.h"

namespace firn::iceberg {

/// Passes shares of a compaction's batch to free job slots on any node. See docs/internals/decisions/0096.
///
/// Threads: the job's coroutine. Errors: the metadata's, and those of JobControl::checkpoint.
class ShareBoard {
 public:
  static constexpr std::size_t kSharesMax = 32;

  virtual ~ShareBoard() = default;

  /// From the first offer until `finish`, every node records the batch's files before it writes them.
  virtual Task<> offer(std::size_t index, std::string description) = 0;
  /// Ends an offer, if there was one. False if a node has taken it.
  virtual Task<bool> withdraw(std::size_t index) = 0;
  /// Waits for the result of a share that was taken. Nothing if its node has failed, or is long past `expected`.
  virtual Task<std::optional<std::string>> await_receipt(std::size_t index,
                                                         std::chrono::steady_clock::time_point expected) = 0;
  /// Cancels all shares, and deletes the recorded files that are not committed. `named_keys` has all that the
  /// batch's commit may have named. It is unset for the batch of an earlier attempt.
  virtual Task<> finish(std::optional<std::set<std::string>> named_keys) = 0;
};

/// Writes the outputs of an offered share, and returns the receipt for its job. Commits nothing.
Task<std::string> compact_share(const TableJob& job, const WorkerOptions& worker, JobSpace& space,
                                std::string_view description);

}  // namespace firn::iceberg
