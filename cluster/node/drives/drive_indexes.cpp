#include "drives/drive_indexes.h"

#include <algorithm>

#include "firn/base/log.h"
#include "firn/base/sleep.h"
#include "firn/base/spelled.h"

namespace firn::server {
namespace {

constexpr std::chrono::seconds kIndexTick{1};
/// Between attempts to find the missing records of a rebuilt drive.
constexpr std::chrono::minutes kIndexPause{1};

/// Whether all the drive's sets stay writable without it.
bool can_be_spared(const volume::ClusterMap& map, DriveIndex drive) {
  volume::ClusterMap without = map;
  without.drives.at(drive).state = volume::DriveState::out;
  return std::ranges::all_of(without.sets, [&](const auto& entry) {
    return std::ranges::count(entry.second.members, drive) == 0 ||
           volume::write_quorum(without, entry.second).reachable();
  });
}

/// `watch_missing_drives` reopens a fenced drive, which rebuilds its index. A cluster would move the drive's shards
/// meanwhile: there, and where the drive cannot be spared, the next start rebuilds the index.
boost::asio::awaitable<bool> may_fence(const NodeServices& node, const DriveChanges& changes, DriveIndex index) {
  if (node.cluster || changes.busy()) co_return false;
  const auto degraded = co_await node.metadata.list_degraded({}, 1);
  if (!degraded || !degraded->empty()) co_return false;
  // Checked last, as other drives may fail at any time. A fenced drive stays in for a moment.
  const auto map = node.volumes.map();
  const Drives all = node.drives.local();
  const auto is_healthy = [&map](const auto& entry) { return map->is_in(entry.first) && !entry.second->fenced(); };
  co_return all.size() == map->drives.size() && std::ranges::all_of(all, is_healthy) && can_be_spared(*map, index);
}

/// Records may have been in regions that the rebuild could not read.
Task<> queue_missing_records(const NodeServices& node, volume::Drive& drive, objects::Repair& repair) {
  CO_TRY_LET(const FsckReport found, co_await run_fsck(node, drive.index()));
  if (!found.unchecked_drives.empty()) co_return error(Errc::drive_out, "the drive is out");
  log::info("{}: index rebuilt; {} extents with missing records queued for repair", spelled(drive.index()),
            found.missing_extents);
  if (found.missing_extents > 0) repair.poke();
  const auto noted = co_await drive.rebuild_noted();
  co_return noted.code() == Errc::drive_full ? Result<>() : noted;
}

}  // namespace

boost::asio::awaitable<void> watch_drive_indexes(const NodeServices& node, const DriveChanges& changes,
                                                 objects::Repair& repair) {
  std::chrono::steady_clock::time_point rests_until;
  while (!node.state.closing()) {
    co_await async_sleep(kIndexTick);
    const Drives all = node.drives.local();
    for (const auto& [index, drive] : all) {
      if (node.state.closing() || drive->fenced() || !node.volumes.map()->is_in(index)) continue;
      if (drive->index_damaged()) {
        const bool spared = co_await may_fence(node, changes, index);
        if (spared) drive->fence(error(Errc::corrupt, "its index is damaged and will be rebuilt"));
      } else if (drive->stats().rebuilt && std::chrono::steady_clock::now() >= rests_until) {
        const auto queued = co_await queue_missing_records(node, *drive, repair);
        if (queued) continue;
        log::warn("{}: cannot find the missing records: {}", spelled(index), queued.error().detail);
        rests_until = std::chrono::steady_clock::now() + kIndexPause;
      }
    }
  }
}

}  // namespace firn::server
