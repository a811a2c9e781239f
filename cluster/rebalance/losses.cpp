#include "firn/cluster/rebalance/losses.h"

#include <algorithm>
#include <bit>
#include <boost/asio/co_spawn.hpp>
#include <boost/asio/detached.hpp>
#include <utility>

#include "firn/base/log.h"
#include "firn/cluster/rebalance/growth.h"
#include "firn/maintenance/owed_shards.h"
#include "firn/placement/map_change.h"

namespace firn::server {
namespace {

/// Fuller drives spend their time reclaiming space, and clients need free space too.
constexpr std::uint64_t kFullestPercent = 85;
constexpr std::size_t kLossPage = 1'000;
/// Between two studies; longer ones are a tenth of the time.
constexpr std::chrono::seconds kPauseMin{10};
constexpr int kPauseShare = 10;
/// The pause if there is no space, which may need an operator.
constexpr std::chrono::minutes kRoomPause{5};

/// Counts the unreadable shards of an extent whose `missing` shards are recorded as missing.
int unreadable_shards(const metadata::MapRecord& map, const metadata::SetRecord& set, erasure::ShardMask missing = 0) {
  for (std::size_t shard = 0; shard < set.members.size(); ++shard) {
    if (!can_be_read(map, set, shard)) missing |= erasure::ShardMask{1} << shard;
  }
  return std::popcount(missing);
}

/// Whether repair can rebuild a missing shard now. Otherwise a wait for it might never end.
bool can_be_repaired(const metadata::MapRecord& map, const metadata::SetRecord& set, erasure::ShardMask missing) {
  if (unreadable_shards(map, set, missing) > set.parity_shards) return false;
  for (std::size_t shard = 0; shard < set.members.size(); ++shard) {
    if ((missing >> shard & 1U) != 0 && is_in(map, set.members[shard])) return true;
  }
  return false;
}

}  // namespace

metadata::MapRecord as_if_leaving(metadata::MapRecord map, const std::set<DriveIndex>& lost) {
  for (auto& drive : map.drives) drive.leaving |= drive.out && lost.contains(drive.index);
  return map;
}

std::set<SetId> unreadable_sets(const metadata::MapRecord& map) {
  std::set<SetId> sets;
  for (const auto& set : map.sets) {
    if (unreadable_shards(map, set) > set.parity_shards) sets.insert(set.id);
  }
  return sets;
}

bool have_room_for(const metadata::MapRecord& map, const std::set<DriveIndex>& lost,
                   const std::map<DriveIndex, std::uint64_t>& live_bytes) {
  std::uint64_t live = 0;
  std::size_t places = 0, homeless = 0;
  for (const auto drive : lost) homeless += places_on(map, drive);
  for (const auto& [drive, bytes] : live_bytes) {
    live += bytes;
    places += places_on(map, drive);
  }
  const std::uint64_t usable = room_of(as_if_leaving(map, lost)).usable_bytes;
  if (homeless == 0 || places == 0 || usable == 0) return true;  // The last two mean that nothing was reported.
  return live + live / places * homeless <= usable / 100 * kFullestPercent;
}

bool Losses::look(const std::set<DriveIndex>& lost, Time now) {
  if (lost.empty()) {
    news_ |= !leave_.empty();
    leave_.clear();
    studied_.clear();
  } else if (!studying_ && (lost != studied_ || now >= stale_at_) && gate_.enter()) {
    studying_ = true;
    boost::asio::co_spawn(parts_.runtime.io(0), study(lost), boost::asio::detached);  // stop() waits at the gate.
  }
  return std::exchange(news_, false);
}

metadata::MapRecord Losses::map_to_plan() const {
  const auto& map = parts_.keeper.current();
  return leave_.empty() ? map : as_if_leaving(map, leave_);
}

std::set<SetId> Losses::held() const {
  std::set<SetId> sets = unreadable_sets(parts_.keeper.current());
  // Without lost drives no study runs, so the end of these sets' repair would go unnoticed.
  if (!leave_.empty()) sets.insert(waiting_.begin(), waiting_.end());
  return sets;
}

boost::asio::awaitable<void> Losses::study(std::set<DriveIndex> lost) {
  const Gate::Pass pass(gate_);
  const auto begun = std::chrono::steady_clock::now();
  studied_ = lost;
  given_up_.clear();
  std::chrono::steady_clock::duration pause = kPauseMin;
  auto done = co_await forget_those_that_return(lost);
  const std::vector<DriveIndex> leaving(lost.begin(), lost.end());
  if (!check_leaving(parts_.keeper.current(), leaving)) lost.clear();  // Too few nodes are left.
  if (!lost.empty() && !co_await others_have_room(lost)) {
    log::warn("cannot rebuild the drives that are out: the other drives have too little free space; add drives");
    lost.clear();
    pause = kRoomPause;
  }
  std::set<SetId> waiting;
  if (done && !lost.empty()) {
    auto found = co_await sets_under_repair();
    done = found ? Result<>() : Result<>(found.error());
    if (found) waiting = *std::move(found);
  }
  if (!done) lost.clear();  // There is no leader at the moment.
  waiting.merge(given_up_);
  news_ |= leave_ != lost || waiting_ != waiting;
  leave_ = std::move(lost);
  waiting_ = std::move(waiting);
  const auto now = std::chrono::steady_clock::now();
  stale_at_ = now + std::max(pause, kPauseShare * (now - begun));
  studying_ = false;
}

/// Removes replaced drives from `lost`. They are marked in as soon as their node has queued their shards for repair.
Task<> Losses::forget_those_that_return(std::set<DriveIndex>& lost) {
  for (auto drive = lost.begin(); drive != lost.end();) {
    const auto* found = find_drive(parts_.keeper.current(), *drive);
    const metadata::DriveRecord record = found == nullptr ? metadata::DriveRecord{} : *found;
    bool returns = found == nullptr;
    if (!returns && parts_.serves(node_of(record.domain))) {
      CO_TRY_LET(returns, co_await owes_its_list(parts_.metadata, record));
    }
    drive = returns ? lost.erase(drive) : std::next(drive);
  }
  co_return Unit{};
}

boost::asio::awaitable<bool> Losses::others_have_room(const std::set<DriveIndex>& lost) {
  const metadata::MapRecord map = parts_.keeper.current();
  std::map<DriveIndex, std::uint64_t> live_bytes;
  for (const auto& drive : map.drives) {
    const auto service = drive.out ? nullptr : parts_.find(drive.index);
    if (!service) continue;
    if (const auto usage = co_await service->usage()) live_bytes[drive.index] = usage->live_bytes;
  }
  co_return have_room_for(map, lost, live_bytes);
}

/// The sets with a missing shard that repair can rebuild.
Task<std::set<SetId>> Losses::sets_under_repair() {
  std::set<SetId> sets;
  ExtentId after;
  for (bool more = true; more && !gate_.closed();) {
    CO_TRY_LET(const auto page, co_await parts_.metadata.list_degraded(after, kLossPage));
    more = page.size() == kLossPage;
    if (!page.empty()) after = page.back().extent;
    const auto& map = parts_.keeper.current();
    for (const auto& extent : page) {
      if (sets.contains(extent.set)) continue;
      const auto* set = find_set(map, extent.set);
      if (set != nullptr && can_be_repaired(map, *set, extent.missing)) sets.insert(extent.set);
    }
  }
  co_return sets;
}

}  // namespace firn::server
