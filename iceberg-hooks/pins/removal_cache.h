#pragma once

#include <cstddef>
#include <map>
#include <memory>
#include <mutex>
#include <string>
#include <utility>
#include <vector>

namespace firn::iceberg {

/// The data files that `replace` snapshots removed, so that a node reads each such snapshot once.
///
/// Threads: any. Memory: at most 16 MiB; a full cache starts afresh.
class RemovalCache {
 public:
  /// Sorted hashes of keys. Shared with commits, which may outlast the entry.
  using Hashes = std::shared_ptr<const std::vector<std::size_t>>;

  /// Null if absent.
  Hashes find(const std::string& snapshot) const {
    const std::lock_guard lock(mutex_);
    const auto found = entries_.find(snapshot);
    return found == entries_.end() ? nullptr : found->second;
  }

  void insert(std::string snapshot, Hashes hashes) {
    const std::size_t bytes = kEntryBytes + snapshot.size() + hashes->capacity() * sizeof(std::size_t);
    const std::lock_guard lock(mutex_);
    if (bytes_ + bytes > kBytesMax) {
      entries_.clear();
      bytes_ = 0;
    }
    if (entries_.emplace(std::move(snapshot), std::move(hashes)).second) bytes_ += bytes;
  }

 private:
  static constexpr std::size_t kBytesMax = 16 << 20;
  static constexpr std::size_t kEntryBytes = 160;

  mutable std::mutex mutex_;
  std::map<std::string, Hashes> entries_;
  std::size_t bytes_ = 0;
};

}  // namespace firn::iceberg
