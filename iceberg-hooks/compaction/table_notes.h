#pragma once

#include <cstddef>
#include <cstdint>
#include <memory>
#include <string>
#include <string_view>

#include "firn/base/clock.h"
#include "firn/iceberg/table_job.h"
#include "live_file.h"

namespace firn::iceberg::compaction {

/// The state that automatic runs on one node pass to each other. It is kept in memory: after a restart, a bad file is
/// tried once more and a quiet period may last longer.
struct TableNotes {
  struct Failure {
    std::shared_ptr<const std::string> reason;  ///< Shared by the files of one task.
    UnixMs retry_at = 0;
  };
  IdMap<Failure> failed;
  /// When each hold first delayed the work that is due.
  IdMap<UnixMs> held_since;
  UnixMs planned_at = 0;  ///< When `held_since` was last confirmed.
  /// Runs without a commit, since the first one that discarded its outputs.
  int wasted_runs = 0;
  std::int64_t row_bytes = 0;  ///< The decoded size of a row at the last measurement, or 0.

  /// Without the failures that are to be tried again now.
  /// A job other than compaction keeps its own notes, under its `name`.
  static TableNotes load(const TableJob& job, std::string_view name = {});
  void save(const TableJob& job, std::string_view name = {});
  std::size_t memory_bytes() const;
};

}  // namespace firn::iceberg::compaction
