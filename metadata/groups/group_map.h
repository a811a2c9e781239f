#pragma once

#include <functional>
#include <map>
#include <mutex>

#include "firn/metadata/groups.h"
#include "firn/metadata/model.h"

namespace firn::metadata {

/// Tracks the effective cluster map on a node with several groups: the newest map that all groups have. A group with a
/// newer map already enforces it, but the others do not yet.
///
/// Threads: any.
class GroupMap {
 public:
  /// `changed` is called serially with each new effective map, and must not block.
  GroupMap(std::uint16_t groups, std::function<void(const MapRecord&)> changed);

  /// The group has this map now.
  void note(GroupId group, const MapRecord& map);
  /// No group has a newer one than another.
  bool is_everywhere() const;

 private:
  const std::size_t groups_;
  const std::function<void(const MapRecord&)> changed_;
  mutable std::mutex mutex_;            ///< Guards the fields below, and is held while `changed_` is called.
  std::map<GroupId, MapRecord> known_;  ///< The map of each group that has one.
  std::uint64_t counting_ = 0;          ///< The version last passed to `changed`.
};

}  // namespace firn::metadata
