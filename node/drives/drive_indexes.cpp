// What Storage does about drives whose index is damaged, or had to be rebuilt.
#include <algorithm>
#include <boost/asio/steady_timer.hpp>

#include "firn/base/log.h"
#include "firn/base/spelled.h"
#include "firn/node/storage.h"

namespace firn::server {
namespace {

constexpr std::chrono::seconds kTick{1};
/// Between attempts to find what a rebuilt drive lacks.
constexpr std::chrono::minutes kPause{1};

/// All that is in the drive's sets can be written without it.
bool can_be_spared(const volume::ClusterMap& map, DriveIndex drive) {
  volume::ClusterMap without = map;
  without.drives.at(drive).state = volume::DriveState::out;
  return std::ranges::all_of(without.sets, [&](const auto& entry) {
    return std::ranges::count(entry.second.members, drive) == 0 ||
           volume::write_quorum(without, entry.second).reachable();
  });
}

}  // namespace

boost::asio::awaitable<void> Storage::tend_indexes() {
  const Gate::Pass pass(background_);
  boost::asio::steady_timer timer(runtime_.io(0));
  std::chrono::steady_clock::time_point rests_until;
  while (!closing()) {
    timer.expires_after(kTick);
    co_await timer.async_wait(boost::asio::use_awaitable);
    const Drives all = drives();
    for (const auto& [index, drive] : all) {
      if (closing() || drive->fenced() || !volumes_->map()->is_in(index)) continue;
      if (drive->index_damaged()) {
        const bool spared = co_await may_go_for_a_while(index);
        if (spared) drive->fence(error(Errc::corrupt, "its index is damaged, and is rebuilt"));
      } else if (drive->stats().rebuilt && std::chrono::steady_clock::now() >= rests_until) {
        const auto listed = co_await list_what_it_lacks(*drive);
        if (listed) continue;
        log::warn("what {} lacks could not be listed: {}", spelled(index), listed.error().detail);
        rests_until = std::chrono::steady_clock::now() + kPause;
      }
    }
  }
}

/// `take_missing` then opens it again, which rebuilds its index. Not in a cluster, which would give what it holds to
/// others meanwhile: there, and where it can't be spared, the next start does it.
boost::asio::awaitable<bool> Storage::may_go_for_a_while(DriveIndex index) {
  if (cluster_ || taking_a_drive_) co_return false;
  const auto degraded = co_await metadata().list_degraded({}, 1);
  if (!degraded || !degraded->empty()) co_return false;
  // Looked at last, as others may fail at any time: a drive that is fenced is in for a moment more.
  const auto map = volumes_->map();
  const Drives all = drives();
  const auto is_well = [&map](const auto& entry) { return map->is_in(entry.first) && !entry.second->fenced(); };
  co_return all.size() == map->drives.size() && std::ranges::all_of(all, is_well) && can_be_spared(*map, index);
}

Task<FsckReport> Storage::fsck(std::optional<DriveIndex> only) {
  Fsck fsck({.metadata = metadata(),
             .volumes = *volumes_,
             .drive = [this](DriveIndex index) { return find_service(index); },
             .closing = [this] { return closing(); }},
            {.only = only});
  co_return co_await fsck.run();
}

/// Records may have lain where nothing could be read.
Task<> Storage::list_what_it_lacks(volume::Drive& drive) {
  CO_TRY_LET(const FsckReport found, co_await fsck(drive.index()));
  if (!found.unchecked_drives.empty()) co_return error(Errc::drive_out, "it is out");
  log::info("{}: its index was rebuilt; {} extents lack records and are repaired", spelled(drive.index()),
            found.missing_extents);
  if (found.missing_extents > 0) repair_->poke();
  const auto noted = co_await drive.rebuild_noted();
  co_return noted.code() == Errc::drive_full ? Result<>() : noted;
}

}  // namespace firn::server
