#pragma once

#include <boost/unordered/unordered_flat_set.hpp>
#include <cstddef>
#include <functional>
#include <string>
#include <string_view>
#include <vector>

#include "firn/base/digest.h"

namespace firn::iceberg {

/// The manifests, or the manifest lists, that a walk of snapshots has read.
///
/// Threads: one at a time. Memory: a digest for each path, and at most 1 MiB of recent paths.
class VisitedPaths {
 public:
  /// Returns whether the path is new.
  bool insert(std::string_view path) {
    std::string& recent = recent_[std::hash<std::string_view>()(path) % recent_.size()];
    if (!path.empty() && recent == path) return false;
    if (path.size() <= kRecentPathBytesMax) recent = path;
    return digests_.insert(digest_of(path)).second;
  }

  bool contains(std::string_view path) const { return digests_.contains(digest_of(path)); }

 private:
  static constexpr std::size_t kRecentPaths = 1024, kRecentPathBytesMax = 512;

  /// A collision would hide live files, so the hash is cryptographic. 15 bytes fit into a string without allocation.
  static std::string digest_of(std::string_view path) { return sha256(as_bytes(path)).substr(0, 15); }

  boost::unordered_flat_set<std::string> digests_;
  // Each list repeats most manifests of the one before. Finding them here saves their digests.
  std::vector<std::string> recent_ = std::vector<std::string>(kRecentPaths);
};

}  // namespace firn::iceberg
