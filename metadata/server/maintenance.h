#pragma once

#include <atomic>
#include <chrono>
#include <deque>
#include <functional>
#include <map>
#include <mutex>
#include <set>
#include <string>
#include <thread>
#include <vector>

#include "files/reserve.h"
#include "log/drive_log.h"
#include "log/log_set.h"
#include "server/copies.h"
#include "store/rocks_store.h"
#include "store/state_guard.h"
#include "store/state_mirror.h"

#include "firn/base/steady_condition.h"

namespace firn::metadata {

/// Background maintenance of log and state: flushes and verifies the state, truncates the log, creates log files, fills
/// joining drives, and removes and adds drives.
///
/// Threads: one of its own; calls from any thread only leave a note. Idle it uses no CPU.
class Maintenance {
 public:
  struct Parts {
    LogSet& set;
    DriveLog& log;
    RocksStore& store;
    StateMirror& mirror;
    StateGuard& guard;
    Reserve& reserve;
    /// Lock and unlock a drive against other processes.
    std::function<Result<>(const LogSet::Drive&)> lock_drive;
    std::function<void(DriveIndex)> unlock_drive;
  };
  Maintenance(Parts parts, std::uint64_t log_kept_bytes_max);
  ~Maintenance();

  void start();
  void stop();

  void batch_applied();
  void files_changed() { note(files_changed_); }
  void look_for_members() { note(members_wanted_); }
  void drive_failed(DriveIndex drive);
  void drive_returned(LogSet::Drive drive);
  /// Returns whether the drive has left the log set. It cannot while no other drive has log and state.
  bool retire_drive(DriveIndex drive);

  std::uint64_t persisted_index() const { return persisted_index_.load(std::memory_order_acquire); }

 private:
  void note(bool& flag);
  void run();
  void serve_drives();
  void let_drives_go(std::set<DriveIndex> retiring);
  void keep_log();
  void drop_log();
  void reserve_for_compaction();
  void measure_state();
  void free_replaced_files();
  Result<> while_freeing_files(const std::function<Result<>()>& work);
  void reclaim_space(bool files_changed);

  const Parts parts_;
  const std::uint64_t log_kept_bytes_max_;
  std::atomic<std::uint64_t> persisted_index_{0};
  std::atomic<bool> cancelled_{false};  ///< Ends a compaction at the stop.

  // Only for the thread.
  Copies copies_;
  std::uint64_t state_bytes_ = 0;
  bool little_room_ = false;
  std::chrono::steady_clock::time_point next_reclaim_;  ///< Unless the files change earlier.

  std::mutex mutex_;
  SteadyCondition wake_;
  bool log_grew_ = false;
  bool files_changed_ = false;
  bool members_wanted_ = false;
  bool stopping_ = false;
  std::deque<DriveIndex> failed_;
  std::deque<LogSet::Drive> returned_;
  std::set<DriveIndex> retiring_;
  std::set<DriveIndex> retired_;
  std::thread thread_;
};

}  // namespace firn::metadata
