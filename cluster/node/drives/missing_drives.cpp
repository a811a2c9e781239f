#include "drives/missing_drives.h"

#include <algorithm>
#include <chrono>
#include <map>

#include "firn/base/log.h"
#include "firn/base/sleep.h"
#include "firn/base/spelled.h"
#include "firn/cluster/map/until_led.h"
#include "firn/node/drives/node_plan.h"
#include "firn/placement/map_lookup.h"

namespace firn::server {
namespace {

/// Between polls; it doubles while a drive cannot be opened.
constexpr std::chrono::seconds kPause{5}, kPauseMax{60};
/// A shutdown is noticed within this time.
constexpr std::chrono::seconds kTick{1};
/// A drive that fails again within this time is left to the operator.
constexpr std::chrono::hours kRelapse{1};

boost::asio::awaitable<bool> assignment_is_certain(const NodeServices& node, const std::vector<DriveIndex>& assigned) {
  LocalDrives& local = node.local_drives;
  auto found = co_await local.inspect(node.options.drives);
  std::erase_if(found, [&](const FoundDirectory& directory) {
    return std::ranges::none_of(assigned, [&](auto index) {
      const auto* place = local.find_place(index);  // Null once the drive is retired.
      return place != nullptr && place->path == directory.path;
    });
  });
  const auto own = drives_of_node(node.keeper.current(), node.cluster->own());
  const auto unnamed = std::ranges::count_if(own, [&](auto index) { return local.find_place(index) == nullptr; });
  co_return local.plan().unplaced.empty() &&
      order_is_certain(found, assigned.size() + static_cast<std::size_t>(unnamed));
}

/// Each directory holds that drive, an empty replacement, or nothing.
boost::asio::awaitable<void> open_assigned(const NodeServices& node, DriveChanges& changes,
                                           const std::vector<DriveIndex>& assigned) {
  const bool certain = co_await assignment_is_certain(node, assigned);
  if (!certain) {
    log::warn("several drives are missing, and their directories cannot be told apart: use firn replace-drive");
    co_return;
  }
  for (const auto index : assigned) {
    const auto opened = co_await until_led<Unit>([&changes, index] { return changes.replace(index, {}); },
                                                 [&node] { return node.state.closing(); });
    if (!opened) warn_of_missing(index, opened.error().detail);
  }
}

/// The very drive that the map expects is in its directory.
boost::asio::awaitable<bool> has_returned(const NodeServices& node, const DrivePlan::Place& place) {
  const auto mounted = co_await node.local_drives.identify(place.path);
  const auto* const recorded = find_drive(node.keeper.current(), place.index);
  const bool expected = recorded != nullptr && mounted == recorded->uuid;
  co_return expected;
}

}  // namespace

boost::asio::awaitable<void> watch_missing_drives(const NodeServices& node, DriveChanges& changes,
                                                  std::vector<DriveIndex> assigned) {
  if (!assigned.empty()) co_await open_assigned(node, changes, assigned);
  auto pause = kPause;
  std::map<DriveIndex, std::chrono::steady_clock::time_point> reopened_at;  // For fenced drives.
  for (auto waited = pause * 0; !node.state.closing(); waited += kTick) {
    co_await async_sleep(kTick);
    if (waited < pause || changes.busy()) continue;
    waited = pause * 0;
    const auto places = node.local_drives.plan().places;  // A copy: drives may be retired meanwhile.
    for (const auto& place : places) {
      if (place.path.empty() || node.state.closing()) continue;
      const auto now = std::chrono::steady_clock::now();
      const auto fenced = node.drives.find(place.index);
      if (fenced) {
        const auto before = reopened_at.find(place.index);
        const bool again = before != reopened_at.end() && now - before->second < kRelapse;
        if (again || !fenced->may_be_reopened()) continue;
      }
      const bool returned = co_await has_returned(node, place);
      if (!returned) continue;
      log::info("{} is available again: {}", spelled(place.index), place.path.string());
      const auto opened = co_await changes.replace(place.index, {});
      if (opened && fenced) reopened_at[place.index] = now;
      pause = opened ? kPause : std::min(2 * pause, kPauseMax);
      if (!opened) warn_of_missing(place.index, opened.error().detail);
    }
  }
}

}  // namespace firn::server
