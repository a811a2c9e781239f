#include "firn/cluster/rebalance/shard_moves.h"

#include <algorithm>
#include <boost/asio/co_spawn.hpp>
#include <boost/asio/detached.hpp>
#include <utility>

#include "firn/base/invariant.h"
#include "firn/base/log.h"
#include "firn/base/spelled.h"
#include "firn/maintenance/owed_shards.h"

namespace firn::server {
namespace {

/// The targets of moves, and the drives that will get their slots back when they return.
std::set<DriveIndex> receivers(const metadata::MapRecord& map) {
  std::set<DriveIndex> drives;
  for (const auto& set : map.sets) {
    for (const auto& move : set.moves) {
      if (move.done) continue;
      drives.insert(set.members[move.shard]);
      if (set.stopgap) drives.insert(move.from);
    }
  }
  return drives;
}

bool can_be_rebuilt(const metadata::MapRecord& map, const metadata::SetRecord& set) {
  std::size_t readable = 0;
  for (std::size_t shard = 0; shard < set.members.size(); ++shard) readable += can_be_read(map, set, shard) ? 1 : 0;
  return readable >= set.data_shards;
}

}  // namespace

std::string receiving_entry(DriveIndex drive) { return "receiving/" + std::to_string(drive.value); }

boost::asio::awaitable<void> ShardMoves::stop() {
  co_await losses_.stop();
  co_await gate_.close();
}

boost::asio::awaitable<void> ShardMoves::look(bool may_begin, std::set<DriveIndex> closed) {
  if (closed != closed_) level_version_ = 0;
  closed_ = std::move(closed);
  auto done = co_await recall_receivers();
  if (done) done = co_await note_receivers(receivers(parts_.keeper.current()));  // Covers moves planned elsewhere.
  if (done) done = co_await move_shards(may_begin);
  if (!done) log::warn("moving shards: {} {}", to_string(done.error().code), done.error().detail);
  done = co_await sweep_receivers();
  if (!done) log::warn("cleanup after moving shards: {} {}", to_string(done.error().code), done.error().detail);
}

/// Loads the receiving drives that the previous leader recorded.
Task<> ShardMoves::recall_receivers() {
  if (receiving_known_) co_return Unit{};
  receiving_.clear();
  const auto drives = parts_.keeper.current().drives;
  for (const auto& drive : drives) {
    const auto entry = co_await parts_.metadata.find_config(receiving_entry(drive.index));
    if (entry) receiving_.insert(drive.index);
    if (!entry && entry.code() != Errc::not_found) co_return entry.error();
  }
  receiving_known_ = true;
  co_return Unit{};
}

const std::set<DriveIndex>& ShardMoves::lost_drives(Absences::Time now) {
  const auto& map = parts_.keeper.current();
  auto lost = absences_.lost(map, now);
  for (const auto drive : lost) {
    if (lost_.contains(drive)) continue;
    const auto others = check_leaving(map, {lost.begin(), lost.end()});
    log::warn("{} is declared lost: {}", spelled(drive),
              others ? "rebuilding its shards on other drives" : others.error().detail);
  }
  return lost_ = std::move(lost);
}

Task<> ShardMoves::move_shards(bool may_begin) {
  const auto now = std::chrono::steady_clock::now();
  absences_.look(parts_.keeper.current(), parts_.serves, now);
  if (giving_up_) co_return Unit{};
  const bool news = losses_.look(lost_drives(now), now);
  if (!news && parts_.keeper.current().version == level_version_ && now < level_until_) co_return Unit{};
  const auto map = losses_.map_to_plan();
  const auto version = map.version;
  auto step = next_growth_step(map, losses_.held(), closed_);
  if (!lost_.empty()) step.add_sets = 0;  // New sets would be placed on the lost drives too.
  level_until_ = absences_.postpone(map, step.give_up, now);
  if (step.begin.empty() && step.give_up.empty() && step.add_sets == 0) level_version_ = version;
  for (const PlannedMove& move : step.give_up) CO_TRY(FIRN_INVARIANT(can_be_rebuilt(map, *find_set(map, move.set))));
  if (!step.give_up.empty() && gate_.enter()) {
    giving_up_ = true;
    boost::asio::co_spawn(parts_.runtime.io(0), give_up(step.give_up),
                          boost::asio::detached);  // stop() waits at the gate.
  }
  if (!may_begin || (step.begin.empty() && step.add_sets == 0)) co_return Unit{};
  std::set<DriveIndex> to;
  for (const auto& move : step.begin) to.insert(move.to);
  CO_TRY(co_await note_receivers(std::move(to)));
  co_return co_await parts_.keeper.change([&](MapChange& change) {
    if (parts_.keeper.current().version != version) return;  // Planned for another map.
    for (const auto& move : step.begin) change.begin_move(move.set, move.shard, move.to);
    change.add_sets(step.add_sets);
  });
}

/// Recorded before the first record can arrive, so that it survives a leader change.
Task<> ShardMoves::note_receivers(std::set<DriveIndex> drives) {
  for (const auto drive : drives) {
    if (receiving_.contains(drive)) continue;
    CO_TRY(co_await parts_.metadata.put_config(receiving_entry(drive), "1"));
    receiving_.insert(drive);
  }
  co_return Unit{};
}

boost::asio::awaitable<void> ShardMoves::give_up(std::vector<PlannedMove> moves) {
  const Gate::Pass pass(gate_);
  for (const auto& move : moves) {
    Result<> done(Errc::cancelled);
    if (!ends()) done = co_await give_up(move);
    if (done) continue;
    if (done.code() != Errc::cancelled) {
      log::warn("cannot reassign a shard slot of a lost drive: {}", done.error().detail);
    }
    break;
  }
  giving_up_ = false;
}

/// Declares a shard slot lost in three steps: commits stop counting the old drive; the slot's shards are queued for
/// repair; and the slot passes to the new drive, which repair fills. A new leader resumes an unfinished sequence.
Task<> ShardMoves::give_up(const PlannedMove& move) {
  losses_.given_up(move.set);
  CO_TRY(co_await note_receivers({move.to}));
  CO_TRY(co_await parts_.keeper.change(
      [&move](MapChange& change) { change.begin_give_up(move.set, move.shard, move.to); }));
  const auto* set = find_set(parts_.keeper.current(), move.set);
  if (set == nullptr || !is_being_given_up(*set, move.shard, move.to)) co_return Unit{};  // Its drive has returned.
  CO_TRY(co_await record_owed_shard(parts_.metadata, move.set, move.shard, [this] { return ends(); }));
  co_return co_await parts_.keeper.change(
      [&move](MapChange& change) { change.end_give_up(move.set, move.shard, move.to); });
}

/// An extent that was freed during its copy may have reached the target after the removal did. A drive that gets a slot
/// back may still hold shards of extents that were freed while the slot was elsewhere.
Task<> ShardMoves::sweep_receivers() {
  if (giving_up_) co_return Unit{};  // A noted drive may not have its slot yet.
  const auto noted = receiving_;
  for (const auto drive : noted) {
    const auto& map = parts_.keeper.current();
    if (receivers(map).contains(drive)) continue;
    if (find_drive(map, drive) == nullptr) {
      receiving_.erase(drive);  // Retired.
      continue;
    }
    if (is_in(map, drive)) CO_TRY(co_await sweep_receiver(drive));
  }
  co_return Unit{};
}

Task<> ShardMoves::sweep_receiver(DriveIndex drive) {
  auto* maintenance = parts_.maintenance();
  if (maintenance == nullptr) co_return error(Errc::cancelled, "this node is no longer the leader");
  CO_TRY(co_await maintenance->sweep_again(drive));  // Recorded when it returns.
  CO_TRY(co_await parts_.metadata.put_config(receiving_entry(drive), {}));
  receiving_.erase(drive);
  co_return Unit{};
}

}  // namespace firn::server
