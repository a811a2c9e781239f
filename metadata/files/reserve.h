#pragma once

#include <algorithm>
#include <atomic>
#include <cstdint>
#include <filesystem>
#include <map>
#include <mutex>
#include <optional>

#include "firn/base/ids.h"
#include "firn/base/result.h"

namespace firn::metadata {

/// Reserved space that lets log and state continue on a full drive. Each drive has a preallocated file, which is
/// released when a write runs out of space and reallocated when space is free. It starts small and grows with log and
/// state.
///
/// Threads: any.
class Reserve {
 public:
  explicit Reserve(std::uint64_t bytes_max);

  /// Starts maintaining this drive's reserve. If it cannot be allocated now, it counts as released.
  void watch(DriveIndex drive, const std::filesystem::path& directory);
  void forget(DriveIndex drive);

  /// Whether `grow_to` would change nothing. Does not block.
  bool covers(std::uint64_t bytes) const { return std::min(bytes, bytes_max_) <= bytes_.load(); }
  /// Raises each drive's reserve to at least `bytes`, or to the maximum. A drive without room for it is short of space.
  void grow_to(std::uint64_t bytes);
  /// Lowers it again, but not below its first size. A full drive may never find room for more than is needed.
  void shrink_to(std::uint64_t bytes);

  /// Gives up the drive's reserve, or else another one on its file system. Whether that made space.
  bool release(DriveIndex drive);
  /// Reallocates released reserves where there is space.
  void refill();
  /// Whether any reserve is released. Commands that add data must then be rejected.
  bool short_of_space() const { return given_up_.load(std::memory_order_acquire) != 0; }
  /// How often `short_of_space` has become true.
  std::uint64_t shortages() const { return shortages_.load(); }
  /// The size of each drive's reserve.
  std::uint64_t bytes() const { return bytes_.load(); }
  /// How much can still be written to every drive, including its reserve. Asks the drives.
  std::uint64_t room() const;

 private:
  struct Drive {
    std::filesystem::path file;
    std::optional<std::uint64_t> device;
    bool held = false;      ///< The file has some space to release.
    bool complete = false;  ///< The file has the full size.
  };
  void take(Drive& drive) const;
  void count();

  const std::uint64_t bytes_max_;
  std::atomic<std::uint64_t> bytes_;
  mutable std::mutex mutex_;
  std::map<DriveIndex, Drive> drives_;
  std::atomic<std::size_t> given_up_{0};
  std::atomic<std::uint64_t> shortages_{0};
};

}  // namespace firn::metadata
