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

/// Space kept on drives so that log and state can go on when they are full: a preallocated file on each, given up when
/// a write finds no space, and taken again when there is some. It starts small and grows with the log and the state.
///
/// Threads: any.
class Reserve {
 public:
  explicit Reserve(std::uint64_t bytes_max);

  /// Keeps the reserve of this drive from now on. One that can't be taken now is as good as given up.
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
  /// Takes given up reserves again where there is space.
  void refill();
  /// Some reserve is given up: what adds data must be refused.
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
