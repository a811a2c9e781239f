#pragma once

#include <filesystem>
#include <vector>

#include "firn/base/result.h"

namespace firn::server {

/// From before `firn metadata restore` changes anything until all is there, each drive holds a file `restoring`: a part
/// of a backup looks like metadata, and a node that started with it would have lost the rest. The first mark that goes
/// from a drive with metadata says that it is whole.
///
/// Threads: one at a time; blocks. Durability: done and synced when a call returns. Whoever calls it holds the drives'
/// lock: changeover.h.
class RestoreMark {
 public:
  /// `drives`: of the machine, all that are named.
  explicit RestoreMark(std::vector<std::filesystem::path> drives) : drives_(std::move(drives)) {}

  /// What metadata is there is a part.
  bool stands() const;
  /// Errc::invalid_argument with a message for people when it stands.
  Result<> refuse() const;
  /// Makes directories that are not there.
  Result<> set() const;
  /// Of all drives, though it fails on one.
  Result<> remove() const;

 private:
  const std::vector<std::filesystem::path> drives_;
};

}  // namespace firn::server
