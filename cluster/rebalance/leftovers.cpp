// Deletes the records that moved shards leave on their source drive.
#include <algorithm>
#include <iterator>

#include "firn/base/gather.h"
#include "firn/base/invariant.h"
#include "firn/base/log.h"
#include "firn/base/spelled.h"
#include "firn/cluster/rebalance/mover.h"
#include "firn/cluster/recovery/state.h"
#include "firn/maintenance/kept_packs.h"
#include "firn/maintenance/owed_shards.h"

namespace firn::server {
namespace {

constexpr std::size_t kLeftoverPage = 1'000;
/// The pause between scans of a drive whose leftovers may still be needed. Long scans get a tenth of the time.
constexpr std::chrono::minutes kKeptPause{5};
constexpr int kKeptPauseShare = 10;

std::set<std::tuple<SetId, std::uint8_t, DriveIndex>> gone_from(const metadata::MapRecord& map, DriveIndex drive) {
  std::set<std::tuple<SetId, std::uint8_t, DriveIndex>> gone;
  for (const auto& set : map.sets) {
    for (const auto& move : set.moves) {
      if (move.done && move.from == drive) gone.emplace(set.id, move.shard, set.members[move.shard]);
    }
  }
  return gone;
}

std::map<std::pair<SetId, std::uint8_t>, SetEpoch> not_on(const metadata::MapRecord& map, DriveIndex drive) {
  std::map<std::pair<SetId, std::uint8_t>, SetEpoch> left;
  for (const auto& set : map.sets) {
    for (std::uint8_t shard = 0; shard < set.members.size(); ++shard) {
      const bool moves = std::ranges::any_of(set.moves, [&](const metadata::MoveRecord& move) {
        return move.shard == shard && !move.done && move.from == drive;
      });
      if (set.members[shard] != drive && !moves) left.emplace(std::pair(set.id, shard), set.epoch);
    }
  }
  return left;
}

/// While a set is short of a drive, nothing that was left behind of it may go: if more drives die, it is needed.
bool is_whole(const metadata::MapRecord& map, const metadata::SetRecord& set) {
  for (std::size_t shard = 0; shard < set.members.size(); ++shard) {
    if (!can_be_read(map, set, shard)) return false;
  }
  return true;
}

/// The degraded extents from `first` to `last`. Repair may need their leftover records.
Task<std::set<ExtentId>> short_of_shards(metadata::Client& metadata, const ExtentId& first, const ExtentId& last) {
  std::set<ExtentId> extents;
  ExtentId after{first.lease, first.counter - 1};  // Counters begin at 1.
  for (bool more = true; more;) {
    CO_TRY_LET(const auto page, co_await metadata.list_degraded(after, kLeftoverPage));
    more = page.size() == kLeftoverPage && page.back().extent < last;
    for (const auto& extent : page) extents.insert(extent.extent);
    if (more) after = page.back().extent;
  }
  co_return extents;
}

/// The drives from which the record is read. The source of an unfinished move comes first: its copy is known to be
/// synced.
std::vector<DriveIndex> drives_for(const metadata::MapRecord& map, const volume::RecordInfo& record) {
  const metadata::SetRecord& set = *find_set(map, record.set);
  std::vector<DriveIndex> drives;
  for (const auto& move : set.moves) {
    if (move.shard == record.key.shard && !move.done) drives.push_back(move.from);
  }
  drives.push_back(set.members[record.key.shard]);
  return drives;
}

bool is_missing_or_damaged(const Result<>& read) {
  return read.code() == Errc::not_found || read.code() == Errc::corrupt;
}

}  // namespace

Task<> Mover::read_any(std::vector<std::shared_ptr<volume::DriveService>> drives, volume::RecordInfo record) {
  Result<> outcome(Errc::not_found);
  for (const auto& drive : drives) {
    if (!drive) co_return error(Errc::drive_unreachable, "absent");
    const auto read = co_await read_whole(drive, record);
    if (read) co_return Unit{};
    outcome = read.error();
    if (!is_missing_or_damaged(outcome)) break;
  }
  co_return outcome;
}

Task<std::vector<Result<>>> Mover::check_new_copies(const std::vector<volume::RecordInfo>& records,
                                                    const metadata::MapRecord& map) {
  std::vector<Result<>> checks;
  for (std::size_t first = 0; first < records.size(); first += kCopiesAtOnce) {
    const auto begun = Clock::now();
    std::uint64_t bytes = 0;
    if (stopping_) co_return error(Errc::cancelled, "stopping");
    std::vector<Task<>> reads;
    for (std::size_t i = first; i < std::min(records.size(), first + kCopiesAtOnce); ++i) {
      std::vector<std::shared_ptr<volume::DriveService>> drives;
      for (const DriveIndex drive : drives_for(map, records[i])) drives.push_back(parts_.find(drive));
      reads.push_back(read_any(std::move(drives), records[i]));
      bytes += records[i].stored_bytes;
    }
    const auto results = co_await gather(parts_.runtime, std::move(reads));
    checks.insert(checks.end(), results.begin(), results.end());
    const auto pause = background_pause(bytes, options_.bytes_per_second, Clock::now() - begun, options_.yields_to);
    if (pause.count() > 0) co_await sleep(pause);
  }
  if (std::ranges::all_of(checks, [](const Result<>& check) { return check.has_value(); })) co_return checks;
  // An extent that was deleted has no new copy, and needs none.
  std::vector<ExtentId> extents;
  for (const auto& record : records) extents.push_back(record.key.extent);
  CO_TRY_LET(const auto needed, co_await parts_.metadata.needed(std::move(extents)));
  for (std::size_t i = 0; i < checks.size(); ++i) {
    if (!needed[i]) checks[i] = Unit{};
  }
  co_return checks;
}

Task<bool> Mover::remove_page(DriveIndex drive, const std::vector<volume::RecordInfo>& page, const Left& left,
                              const metadata::MapRecord& map) {
  std::vector<volume::RecordInfo> left_here;
  std::ranges::copy_if(page, std::back_inserter(left_here), [&left](const volume::RecordInfo& record) {
    const auto found = left.find({record.set, record.key.shard});
    return found != left.end() && record.set_epoch <= found->second;
  });
  if (left_here.empty()) co_return true;
  CO_TRY_LET(const auto copies, co_await check_new_copies(left_here, map));
  CO_TRY_LET(const auto needed,
             co_await short_of_shards(parts_.metadata, left_here.front().key.extent, left_here.back().key.extent));
  // After that list: a shard may have been given back to this drive, and repair have found it here.
  CO_TRY_LET(const auto newest, co_await parts_.metadata.cluster_map());
  std::map<SetId, std::vector<volume::RecordKey>> keys;
  bool all = true;
  for (std::size_t i = 0; i < left_here.size(); ++i) {
    const volume::RecordInfo& record = left_here[i];
    const auto* set = find_set(newest, record.set);
    const bool as_before = set != nullptr && set->epoch == left.at({record.set, record.key.shard});
    const bool kept = !as_before || needed.contains(record.key.extent);
    // This may be the only copy. Repair rebuilds the shard in its slot, from this one if need be.
    if (!kept && is_missing_or_damaged(copies[i])) {
      CO_TRY(co_await record_owed_record(parts_.metadata, record.set, record.key));
    }
    const bool goes = !kept && copies[i].has_value();
    all &= goes;
    if (!goes) continue;
    CO_TRY(FIRN_INVARIANT(std::ranges::count(drives_for(newest, record), drive) == 0));  // No read comes here.
    keys[record.set].push_back(record.key);
  }
  for (auto& [set, records] : keys) {
    // All shards of a set have its epoch here.
    const SetEpoch until = left.lower_bound({set, std::uint8_t{0}})->second;
    CO_TRY(co_await parts_.remove_left(drive, std::move(records), until));
  }
  co_return all;
}

boost::asio::awaitable<void> Mover::remove_leftovers() {
  const auto now = Clock::now();
  const auto drives = parts_.keeper.current().drives;
  for (const auto& record : drives) {
    const auto drive = parts_.own(record.index);
    if (stopping_) co_return;
    if (!drive || record.out) {
      leaving_.erase(record.index);  // Its shards may be given to others meanwhile.
      continue;
    }
    const Gone gone = gone_from(parts_.keeper.current(), record.index);
    Leaving& leaving = leaving_.try_emplace(record.index, Leaving{gone, now + options_.grace, false}).first->second;
    const bool more = !std::ranges::includes(leaving.gone, gone);
    leaving.gone = gone;
    if (more) leaving = {gone, now + options_.grace, false};
    if (leaving.removed || now < leaving.due) continue;
    const auto begun = Clock::now();
    const auto removed = co_await remove_leftovers_of(*drive);
    if (removed) {
      leaving_[record.index].removed = *removed;
      const auto ended = Clock::now();
      leaving_[record.index].due = ended + std::max<Clock::duration>(kKeptPause, kKeptPauseShare * (ended - begun));
    } else if (removed.code() != Errc::cancelled) {
      log::warn("{}: cannot delete the old copies of moved shards: {}", spelled(record.index), removed.error().detail);
    }
  }
}

Task<bool> Mover::remove_leftovers_of(volume::DriveService& drive) {
  // Read the stored map: the local copy may be stale.
  CO_TRY_LET(const auto map, co_await parts_.metadata.cluster_map());
  CO_TRY_LET(const Reconciliation state, co_await load_reconciliation(parts_.metadata, map));
  if (state != Reconciliation::done) co_return error(Errc::cancelled, "reconciliation is pending");
  if (was_recovered(map)) {
    CO_TRY_LET(const bool kept, co_await objects::packs_are_kept(parts_.metadata));
    if (kept) co_return error(Errc::cancelled, "packs are kept");
  }
  Left left = not_on(map, drive.index());
  bool all =
      std::erase_if(left, [&map](const auto& each) { return !is_whole(map, *find_set(map, each.first.first)); }) == 0;
  volume::RecordKey after;
  for (bool more = !left.empty(); more;) {
    if (stopping_) co_return error(Errc::cancelled, "stopping");
    CO_TRY_LET(const auto page, co_await drive.list(after, kLeftoverPage));
    CO_TRY_LET(const bool whole_page, co_await remove_page(drive.index(), page, left, map));
    all &= whole_page;
    if (!page.empty()) after = page.back().key;
    more = page.size() == kLeftoverPage;
  }
  CO_TRY(co_await drive.sync_index());
  co_return all;
}

}  // namespace firn::server
