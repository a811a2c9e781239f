#pragma once

#include "server/drive/flusher.h"
#include "shard/drive_format.h"

namespace firn::volume {

/// The newest epoch of each set. The drive rejects an append under an older one, also after a restart.
///
/// Threads: any I/O thread.
class DriveEpochs {
 public:
  DriveEpochs(DriveCore& core, Flusher& flusher, SetEpochs epochs)
      : core_(core), flusher_(flusher), epochs_(std::move(epochs)) {}

  Result<> admits(SetId set, SetEpoch epoch) const;  ///< Requires the mutex.
  SetEpoch highest() const;                          ///< Requires the mutex.
  bool is_owed() const { return owed_; }             ///< The file is older than memory. Requires the mutex.

  /// Errc::drive_full: older epochs are rejected from now on, but that is not durable until there is space.
  Task<> raise(SetId set, SetEpoch epoch);
  /// Writes the file if it is owed.
  Task<> catch_up();
  /// Writes the file again, to test the drive.
  Task<> probe();
  /// Creates a file whose space a full drive can use for the epochs.
  Task<> keep_reserve();

 private:
  Task<> write_epochs();

  DriveCore& core_;
  Flusher& flusher_;
  AsyncTurn turn_;  ///< Orders the writes to both files.
  SetEpochs epochs_;
  bool owed_ = false;
};

}  // namespace firn::volume
