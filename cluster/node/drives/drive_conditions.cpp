#include "drives/drive_conditions.h"

#include <algorithm>
#include <map>
#include <memory>
#include <utility>

#include "firn/base/log.h"
#include "firn/base/sleep.h"
#include "firn/base/spelled.h"
#include "firn/cluster/health/drive_condition.h"
#include "firn/node/cluster.h"
#include "firn/node/drives/drive_table.h"
#include "firn/node/run_state.h"

namespace firn::server {
namespace {

/// A drive without writes can still be filled by other programs.
constexpr unsigned kIdleSpaceSamples = 5;

struct WatchedDrive {
  std::weak_ptr<volume::Drive> opening;
  ConditionMeter meter;
  volume::WriteCalls calls;
  unsigned samples = 0;
  bool is_asked = false;  ///< A hung drive is not asked twice.
  bool has_left_metadata = false;
};
using WatchedDrives = std::map<DriveIndex, std::shared_ptr<WatchedDrive>>;

bool has_stalled(const volume::CallCount& before, const volume::CallCount& now) {
  return before.begun > before.ended && now.ended == before.ended;
}

/// `watched` is shared because the watch forgets a drive that is closed meanwhile.
boost::asio::awaitable<void> ask_about_condition(std::shared_ptr<volume::Drive> drive,
                                                 std::shared_ptr<WatchedDrive> watched) {
  if (const auto usage = co_await drive->usage()) {
    watched->meter.sample_space(usage->capacity_bytes - usage->allocated_bytes, usage->capacity_bytes,
                                drive->identity().segment_bytes);
  }
  if (watched->meter.condition().slow) (void)co_await drive->probe();  // Only its duration matters.
  watched->is_asked = false;
}

void sample_condition(const NodeServices& node, const std::shared_ptr<volume::Drive>& drive,
                      const std::shared_ptr<WatchedDrive>& watched) {
  const volume::WriteCalls now = drive->write_calls(), before = std::exchange(watched->calls, now);
  watched->meter.sample_writes(has_stalled(before.appends, now.appends) || has_stalled(before.syncs, now.syncs));
  const bool is_due = watched->samples++ % kIdleSpaceSamples == 0 || now.appends.begun != before.appends.begun ||
                      watched->meter.condition() != DriveCondition{};
  if (!is_due || std::exchange(watched->is_asked, true)) return;
  node.state.spawn(ask_about_condition(drive, watched));
}

/// A node's metadata tolerates the loss of one drive, so all others must be in use.
bool can_spare_metadata_copy(const NodeServices& node, DriveIndex drive) {
  const DrivePlan plan = node.local_drives.plan();
  const auto is_metadata_drive = [](const auto& place) { return !place.added; };
  const auto drives = std::ranges::count_if(plan.places, is_metadata_drive) + std::ssize(plan.unplaced);
  bool has_copy = false;
  for (const auto* const group : node.metadata_node.groups()) {
    const metadata::Node::Status status = group->status();
    if (status.members.size() < 2 || std::ssize(status.living) < drives) return false;
    has_copy |= std::ranges::count(status.members, drive) > 0;
  }
  return has_copy;
}

/// Every request through a node waits for all copies of its metadata log, so a slow drive gives up its copy.
void keep_metadata_off_slow_drive(const NodeServices& node, const WatchedDrives& all) {
  const auto has_left = [](const auto& each) { return each.second->has_left_metadata; };
  for (const auto& [index, watched] : all) {
    const auto drive = watched->opening.lock();
    if (!drive || drive->fenced()) {
      watched->has_left_metadata = false;  // Its next opening returns it.
    } else if (!watched->meter.condition().slow) {
      if (std::exchange(watched->has_left_metadata, false))
        node.metadata_node.drive_returned(index, drive->directory());
    } else if (node.drives.closed().contains(index) && std::ranges::none_of(all, has_left) &&
               can_spare_metadata_copy(node, index)) {
      log::warn("{} is slow: the metadata continues without it", spelled(index));
      watched->has_left_metadata = true;
      node.metadata_node.drive_failed(index);
    }
  }
}

}  // namespace

boost::asio::awaitable<void> watch_drive_conditions(const NodeServices& node) {
  WatchedDrives all;
  while (!node.state.closing()) {
    std::map<DriveIndex, DriveCondition> conditions;
    for (const auto& [index, drive] : node.drives.local()) {
      if (drive->fenced()) continue;
      auto& watched = all[index];
      if (!watched || watched->opening.lock() != drive) {
        watched = std::make_shared<WatchedDrive>(WatchedDrive{.opening = drive});
      }
      sample_condition(node, drive, watched);
      const DriveCondition& condition = watched->meter.condition();
      if (is_compared(condition, node.drives.is_for_metadata(index))) conditions[index] = condition;
    }
    std::set<DriveIndex> closed = node.cluster == nullptr
                                      ? drives_to_close(conditions)
                                      : node.cluster->closed_drives().get(std::chrono::steady_clock::now());
    node.volumes.avoid(closed);
    node.drives.set_conditions(std::move(conditions), std::move(closed));
    if (node.cluster != nullptr) keep_metadata_off_slow_drive(node, all);
    co_await async_sleep(ConditionMeter::kSamplePeriod);
  }
}

}  // namespace firn::server
