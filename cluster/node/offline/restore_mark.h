#pragma once

#include <filesystem>
#include <vector>

#include "firn/base/result.h"

namespace firn::server {

/// A file `restoring` on each drive, present from before `firn metadata restore` changes anything until it completes. A
/// partial restore looks like valid metadata, so starting from it would lose data. The restore counts as complete once
/// the mark is removed from any drive with metadata.
///
/// Threads: one at a time; blocks. Durability: synced on return. The caller holds the drives' lock (changeover.h).
class RestoreMark {
 public:
  /// `drives`: all configured drives.
  explicit RestoreMark(std::vector<std::filesystem::path> drives) : drives_(std::move(drives)) {}

  /// Whether the metadata is only partly restored.
  bool stands() const;
  /// Errc::invalid_argument with a message for people when it stands.
  Result<> refuse() const;
  /// Makes directories that are not there.
  Result<> set() const;
  /// Removes the mark from all drives, continuing after an error.
  Result<> remove() const;

 private:
  const std::vector<std::filesystem::path> drives_;
};

}  // namespace firn::server
