#pragma once

#include <filesystem>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "firn/base/result.h"
#include "firn/cluster/recovery/mark.h"
#include "firn/node/offline/restore.h"

namespace firn::server {

/// A node's files of `firn recover`: its mark, the staged backup, and the metadata that was set aside.
///
/// Threads: one at a time; every call blocks. Durability: each step is synced, and can be repeated after a crash.
class RecoveryFiles {
 public:
  /// `drives`: all that are configured.
  explicit RecoveryFiles(std::vector<std::filesystem::path> drives) : drives_(std::move(drives)) {}

  /// The formatted drive with the most free space. Errc::invalid_argument if there is none.
  Result<std::filesystem::path> roomiest_drive() const;

  /// Copies a backup to a drive, where it outlasts the node's restart.
  Result<> stage(const std::filesystem::path& backup, const std::string& plan) const;
  std::optional<RecoveryMark> read_mark() const;
  /// Replaces an earlier mark. The next start carries it out, if that is within an hour.
  /// A restore needs its staged backup, whose path is filled in.
  Result<> accept(RecoveryMark mark) const;
  /// Before the drives are opened. A plan that fails is undone and recorded in the mark, and is no error.
  Result<> carry_out(const RestoredNode& node) const;
  /// Removes all these files.
  Result<> finish() const;

 private:
  struct StoredMark {
    std::filesystem::path file;
    RecoveryMark mark;
  };

  std::optional<StoredMark> find_mark() const;
  Result<> apply(StoredMark& stored, const RestoredNode& node) const;
  Result<> set_metadata_aside(StoredMark& stored) const;
  Result<> remove_partial_metadata() const;
  Result<> undo(StoredMark& stored, const RestoredNode& node) const;
  Result<> rename_on_drives(const std::string& from, const std::string& to) const;
  Result<> remove_entries(std::string_view prefix) const;
  Result<> revert(StoredMark& stored) const;
  static Result<> enter(StoredMark& stored, RecoveryMark::Phase phase);

  const std::vector<std::filesystem::path> drives_;
};

}  // namespace firn::server
