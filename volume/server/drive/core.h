#pragma once

#include <atomic>
#include <functional>
#include <memory>
#include <mutex>
#include <optional>
#include <string>

#include "disk/drive_calls.h"
#include "firn/base/gate.h"
#include "firn/volume/drive.h"
#include "server/drive/lanes.h"
#include "server/drive_parts.h"
#include "server/segment_allocator.h"
#include "shard/async_condition.h"
#include "shard/segment_table.h"

namespace firn::volume {

/// The drive, as its parts see it.
class DriveOwner {
 public:
  /// Background work holds the result, so that the parts outlive it.
  virtual std::shared_ptr<void> keep_alive() = 0;
  /// A segment may need sealing, recycling or compaction. Requires the mutex.
  virtual void wake_janitor() = 0;
  /// A write to the index or to the file of epochs must be retried when there is space. Requires the mutex.
  virtual void found_no_space() = 0;

 protected:
  ~DriveOwner() = default;
};

/// The state that all parts of a local drive share: its directory, its segments, and whether it still serves.
///
/// Threads: any I/O thread. `mutex` guards the members below it, and the state of every part. It is held for well under
/// a microsecond, and never across co_await.
class DriveCore {
 public:
  /// Counts a call that is under way, so that `stop_calls` can wait for it.
  class Pass {
   public:
    explicit Pass(DriveCore& core) : core_(core) { core.operations_.fetch_add(1); }
    Pass(const Pass&) = delete;
    Pass& operator=(const Pass&) = delete;
    ~Pass() { core_.operation_ended(); }

   private:
    DriveCore& core_;
  };

  DriveCore(DriveOwner& drive, DriveParts& parts);

  bool fenced() const { return fenced_.load(std::memory_order_acquire); }
  void fence(const Error& reason);
  void fence_locked(const Error& reason);                      ///< Requires the mutex.
  bool is_closed() const { return fence_reason || stopping; }  ///< Requires the mutex.
  Error refusal() const;                                       ///< Why the drive is closed. Requires the mutex.
  /// Rejects new calls, and waits for those under way. Returns false if the drive was already stopping.
  boost::asio::awaitable<bool> stop_calls();

  /// Runs `work` on the home thread, inside the gate. Its error is only logged.
  void run_in_background(std::function<Task<>()> work);
  void report(const Result<>& outcome) const;  ///< Logs the error of work that has no caller.
  /// Returns whether the node accepted the report.
  bool report_damage(const DamagedRecord& record, const Error& reason);

  std::string segment_path(SegmentId id) const { return volume::segment_path(directory, id); }
  Task<std::shared_ptr<DiskFile>> segment_file(SegmentId id);

  DriveOwner& owner;
  const std::shared_ptr<DriveCalls> calls;
  const std::shared_ptr<Disk> disk;
  const std::string directory;
  const DriveIdentity identity;
  const Drive::Options options;
  boost::asio::io_context& home;  ///< Background work and timers run here.
  Gate gate;
  SegmentAllocator allocator;
  std::atomic<bool> stopping{false};

  mutable std::mutex mutex;
  AsyncCondition room;     ///< Appends wait here for the write window, a flush or a prepared segment.
  AsyncCondition flushed;  ///< Notified when a flush ends.
  SegmentTable segments;
  Lanes lanes;
  std::optional<Error> fence_reason;
  DriveStats stats;

 private:
  void operation_ended();
  boost::asio::awaitable<void> background(std::shared_ptr<void> drive, Gate::Pass pass,
                                          std::function<Task<>()> work) const;

  std::atomic<bool> fenced_{false};
  std::atomic<std::uint64_t> operations_{0};
  AsyncCondition stopped_;  ///< Notified when the last call ends.
};

}  // namespace firn::volume
