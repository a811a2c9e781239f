#include "groups/group_map.h"

#include <algorithm>

namespace firn::metadata {
namespace {

constexpr auto kVersionOfEntry = [](const auto& entry) { return entry.second.version; };

}  // namespace

GroupMap::GroupMap(std::uint16_t groups, std::function<void(const MapRecord&)> changed)
    : groups_(groups), changed_(std::move(changed)) {}

void GroupMap::note(GroupId group, const MapRecord& map) {
  const std::lock_guard lock(mutex_);
  known_.insert_or_assign(group, map);
  if (known_.size() < groups_) return;
  const MapRecord& oldest = std::ranges::min_element(known_, {}, kVersionOfEntry)->second;
  if (oldest.version <= counting_) return;
  counting_ = oldest.version;
  if (changed_) changed_(oldest);
}

bool GroupMap::is_everywhere() const {
  const std::lock_guard lock(mutex_);
  if (known_.empty()) return true;
  const auto [oldest, newest] = std::ranges::minmax_element(known_, {}, kVersionOfEntry);
  return known_.size() == groups_ && oldest->second.version == newest->second.version;
}

}  // namespace firn::metadata
