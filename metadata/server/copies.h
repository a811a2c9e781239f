#pragma once

#include <atomic>
#include <filesystem>
#include <optional>
#include <set>
#include <vector>

#include "files/reserve.h"
#include "log/drive_log.h"
#include "log/log_set.h"
#include "store/state_guard.h"
#include "store/state_mirror.h"

namespace firn::metadata {

/// Deletes log and state from a drive's directory. The record of the log set stays.
Result<> remove_copy(const std::filesystem::path& drive);

/// Keeps log and state on a full set of drives, and on the preferred ones where it can.
///
/// Threads: the maintenance's. All calls may block.
/// Durability: a drive counts only once it has the whole log and state. A copy moves by adding the new drive, then
/// recording the set without the old one, and only then deleting the old copy. A start continues from any step.
class Copies {
 public:
  struct Parts {
    LogSet& set;
    DriveLog& log;
    StateMirror& mirror;
    StateGuard& guard;
    Reserve& reserve;
    const std::atomic<bool>& stopping;
  };
  explicit Copies(Parts parts) : parts_(parts) {}

  /// Returns whether a drive has joined. A retiring member does not count, so its successor is filled before it leaves.
  bool arrange(const std::set<DriveIndex>& retiring);
  /// A drive that could not be filled is tried again from now on.
  void reconsider(DriveIndex drive) { unfit_.erase(drive); }

 private:
  /// The drives that stay, with the preferred ones first.
  struct Layout {
    std::vector<LogSet::Drive> members, others;
    std::size_t recorded = 0;  ///< Also counts absent members, which only a log that may be stale has.
    std::size_t wanted = 0;
  };
  Layout read_layout(const std::set<DriveIndex>& retiring) const;
  std::optional<LogSet::Drive> choose_new_member(const Layout& layout) const;
  std::optional<DriveIndex> choose_surplus_member(const Layout& layout) const;
  Result<> join(const LogSet::Drive& drive);
  void join_failed(DriveIndex drive, const Error& why);
  Result<> release(DriveIndex drive);
  void remove_leftovers(const Layout& layout);

  const Parts parts_;
  std::set<DriveIndex> unfit_;
};

}  // namespace firn::metadata
