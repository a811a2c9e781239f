#pragma once

#include <cstdint>
#include <limits>
#include <string>
#include <vector>

#include "firn/iceberg/trash_layout.h"
#include "live_files.h"
#include "table_scope.h"

namespace firn::iceberg::cleanup {

/// Moves one file, unless it was written after `modified_max`. Returns its size.
Task<std::uint64_t> move_to_trash(const TableJob& job, std::string key, TrashKey target, UnixMs modified_max,
                                  bool only_count);

/// Moves unreachable files into the trash, in batches. Before each batch it loads the table again and looks up the
/// pins of other tables.
///
/// Threads: one coroutine. Memory: one batch of keys.
class TrashMover {
 public:
  struct Options {
    bool only_count = false;
    /// A file that was written after this time stays.
    UnixMs modified_max = std::numeric_limits<UnixMs>::max();
  };

  /// Adds to `files_trashed`, `bytes_trashed` and `skipped` in the report. The arguments must outlive the mover.
  TrashMover(const TableJob& job, const TableScope& scope, LiveFiles& live, JobReport& report, Options options);

  /// Does nothing unless the key is unreachable in the current pass.
  Task<> add(std::string key);
  /// Moves the keys that still wait. Required at the end of each pass.
  Task<> flush();

 private:
  Task<> move_all(std::vector<std::string> keys);

  const TableJob& job_;
  const TableScope& scope_;
  LiveFiles& live_;
  JobReport& report_;
  Options options_;
  std::vector<std::string> waiting_;
};

}  // namespace firn::iceberg::cleanup
