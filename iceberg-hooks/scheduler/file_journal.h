#pragma once

#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <vector>

#include "context.h"
#include "firn/metadata/entries.h"
#include "table_key.h"

namespace firn::iceberg {

/// Records the files of a shared compaction before they are written, so that those of a lost node can be deleted.
/// Only for tables of the built-in catalog, whose pins show which files were committed.
///
/// Threads: io thread 0. Errors: Errc::stale_attempt once `fence` is invalid.
class FileJournal {
 public:
  FileJournal(SchedulerContext& context, const TableKey& table, metadata::EntryFence fence);

  Task<> record(std::string_view key);
  /// Deletes the files that this object has recorded. The caller knows that no later commit will name them.
  Task<> discard_own(bool may_be_committed);
  /// Under the table's claim, when no share is running: deletes the recorded files and uploads of all nodes that are
  /// neither pinned nor in `named_keys`, and empties the journal. `named_keys` has all that a commit may have named.
  /// If that is unknown, the files of a dropped table stay: it has no pins, and may be brought back.
  Task<> clear(const std::optional<std::set<std::string>>& named_keys);

 private:
  Task<> delete_unpinned(std::vector<std::string> keys, bool may_be_committed);

  SchedulerContext& context_;
  const BucketId bucket_;
  const std::string prefix_;
  const metadata::EntryFence fence_;
  std::vector<std::string> own_keys_;
};

}  // namespace firn::iceberg
