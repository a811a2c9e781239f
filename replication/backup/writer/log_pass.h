#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "firn/metadata/consumers.h"
#include "format/point.h"
#include "writer/work_list.h"

namespace firn::bucket_backup {

/// Reads a bucket's change log, and finds the last state of each key that has changed. A version that was replaced
/// meanwhile is never sent.
///
/// Threads: one coroutine. Memory: one WorkList, and the catalog for a point.
class LogPass {
 public:
  LogPass(const push::Link& link, std::string bucket, metadata::Position after);

  /// Reads to the head of the log, or until the work list is full. Returns whether it has reached the head.
  Task<bool> read();
  /// Takes the catalog and the settings, and reads on to their position. `catalog_files` is Root::catalog_files, and
  /// becomes that of the new point. The point has neither its index nor its retention yet.
  Task<Point> take_point(std::vector<std::uint64_t>& catalog_files);
  /// Completes the work list. Errc::revision_mismatch if a point would not be exact. Then try again.
  Task<WorkList> finish();

  metadata::Position position() const { return reader_.position(); }
  /// 0 if there was no change.
  UnixMs first_change_ms() const { return first_change_ms_; }

 private:
  /// The log does not say which version a removal has uncovered.
  struct Lookup {
    /// The target is up to date if the key has a version above this sequence number. Unset: it is not.
    std::optional<std::uint64_t> removed_sequence;
  };

  Task<> read_page(std::uint64_t last_sequence);
  void note(const metadata::Change& change);
  void note_removal(const metadata::Change& change);
  void note_setting(const metadata::Change& change);
  Result<> export_settings(Point& point) const;
  Task<> look_up(std::string key, Lookup lookup);
  Task<> check_lookups_were_exact();

  const push::Link& link_;
  const std::string bucket_;
  metadata::ChangeReader reader_;
  UnixMs first_change_ms_ = 0;
  WorkList work_;
  std::map<std::string, std::uint64_t> sequences_;  ///< Of the versions and markers in `work_`.
  std::map<std::string, Lookup> lookups_;
  std::set<std::string> looked_up_;
  std::optional<std::map<std::string, metadata::Change>> settings_;  ///< By `settings_cursor`. Set for a point.
  std::vector<std::string> named_files_;                             ///< Sorted.
  bool is_versioned_ = false;
};

std::uint64_t hash_of_catalog_file(std::string_view key);

}  // namespace firn::bucket_backup
