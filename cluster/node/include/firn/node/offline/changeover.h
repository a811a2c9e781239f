#pragma once

#include <filesystem>
#include <functional>
#include <vector>

#include "firn/base/result.h"

namespace firn::server {

/// Converts a standalone server to a cluster node, by swapping the metadata on all its drives.
///
/// During the conversion each drive has a directory `changeover` with: `meta`, the new metadata, until it replaces
/// DRIVE/meta; `ready`, once all drives have theirs; and `single`, the old metadata, for rollback. The machine is
/// standalone until every drive is marked ready, and a cluster node from the first swap on. No server may start in
/// between. After an interruption at any step, `finish` resumes and `take_back` rolls back.
///
/// Threads: one at a time; blocks. Durability: each step is synced before the next. Processes: hold the lock to change
/// anything, or to open the metadata. Once open, the metadata has its own lock.
class Changeover {
 public:
  enum class State {
    none,      ///< Not committed: prepared files may be discarded.
    decided,   ///< Marked as ready: to be finished, or taken back.
    finished,  ///< The drives that are there have the new metadata, and the old one too.
    ended,     ///< A node has started with it: there is no way back.
  };

  /// `drives`: all configured drives. `before_step` is called before each change on a drive.
  explicit Changeover(std::vector<std::filesystem::path> drives, std::function<void()> before_step = {})
      : drives_(std::move(drives)), before_step_(std::move(before_step)) {}

  ~Changeover() { unlock(); }
  Changeover(const Changeover&) = delete;
  Changeover& operator=(const Changeover&) = delete;

  /// Errc::already_exists while another process has one of the drives.
  Result<> lock();
  void unlock();
  State state() const;

  /// Where a drive's new metadata is prepared: as if it were the drive.
  static std::filesystem::path folder(const std::filesystem::path& drive);
  /// Discards the prepared files if nothing was swapped yet.
  Result<> discard();
  /// Completes the conversion. Errc::invalid_argument if a drive was never prepared.
  Result<> finish();
  /// Restores the standalone metadata on all drives. Errc::invalid_argument if that is no longer possible.
  Result<> take_back();
  /// The old metadata is removed: a node is about to write to the new.
  Result<> end();

 private:
  Result<> rename(const std::filesystem::path& from, const std::filesystem::path& to) const;
  Result<> remove(const std::filesystem::path& path) const;
  void step() const {
    if (before_step_) before_step_();
  }

  const std::vector<std::filesystem::path> drives_;
  const std::function<void()> before_step_;
  std::vector<int> locks_;
};

}  // namespace firn::server
