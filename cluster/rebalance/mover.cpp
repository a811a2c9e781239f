#include "firn/cluster/rebalance/mover.h"

#include <algorithm>
#include <boost/asio/co_spawn.hpp>
#include <boost/asio/detached.hpp>
#include <boost/asio/redirect_error.hpp>
#include <utility>

#include "firn/base/gather.h"
#include "firn/base/invariant.h"
#include "firn/base/log.h"
#include "firn/base/spelled.h"
#include "firn/cluster/recovery/state.h"
#include "firn/maintenance/kept_packs.h"
#include "firn/maintenance/needed.h"
#include "firn/maintenance/owed_shards.h"
#include "firn/metadata/packs.h"
#include "firn/volume/record.h"

namespace firn::server {
namespace {

constexpr std::chrono::milliseconds kPause{2'000};
/// Records listed at once, and copied between two flushes.
constexpr std::size_t kMovePage = 1'000;

using Epochs = std::map<volume::RecordKey, SetEpoch>;

/// Every record of the drive from `before` (exclusive) up to `last`, and the epoch it was written under.
Task<Epochs> records_between(volume::DriveService& drive, volume::RecordKey before, volume::RecordKey last) {
  Epochs records;
  for (bool more = true; more;) {
    CO_TRY_LET(const auto page, co_await drive.list(before, kMovePage));
    for (const auto& record : page) {
      if (record.key > last) co_return records;
      records.emplace(record.key, record.set_epoch);
      before = record.key;
    }
    more = page.size() == kMovePage;
  }
  co_return records;
}

}  // namespace

/// Reads and verifies the entire record, with its block checksums. A read error becomes Errc::corrupt too: a drive that
/// fails completely fences itself.
Task<volume::RecordBytes> Mover::read_whole(std::shared_ptr<volume::DriveService> from, volume::RecordInfo record) {
  auto answer = co_await from->read(record.key, {0, record.stored_bytes});
  if (answer.code() == Errc::io_error) co_return error(Errc::corrupt, answer.error().detail);
  CO_TRY_LET(auto read, std::move(answer));
  if (read.memory.size() != kPageBytes + record.stored_bytes || read.first_block != 0) {
    co_return error(Errc::corrupt, "record length mismatch");
  }
  CO_TRY(volume::verify_identity(read.header(), record.key));
  CO_TRY(volume::verify_blocks(read.header(), 0, read.blocks()));
  co_return read;
}

Mover::Mover(Parts parts, Options options)
    : parts_(std::move(parts)),
      options_(options),
      gate_(parts_.runtime.io(0).get_executor()),
      timer_(parts_.runtime.io(0)) {}

void Mover::start() {
  if (!gate_.enter()) return;
  boost::asio::co_spawn(parts_.runtime.io(0), run(), boost::asio::detached);  // stop() waits at the gate.
}

boost::asio::awaitable<void> Mover::stop() {
  stopping_ = true;
  timer_.cancel();
  co_await gate_.close();
}

void Mover::poke() {
  boost::asio::post(parts_.runtime.io(0), [this] {
    if (std::exchange(poked_, true)) return;
    timer_.cancel();
  });
}

Mover::Progress Mover::progress() const { return {copied_.total_bytes(), copied_.bytes_per_second()}; }

boost::asio::awaitable<void> Mover::sleep(Clock::duration duration) {
  if (stopping_) co_return;
  boost::system::error_code ignored;
  timer_.expires_after(duration);
  co_await timer_.async_wait(boost::asio::redirect_error(boost::asio::use_awaitable, ignored));
}

boost::asio::awaitable<void> Mover::run() {
  const Gate::Pass pass(gate_);
  while (!stopping_) {
    poked_ = false;
    const bool reconciled = co_await is_reconciled();
    if (!reconciled) {
      leaving_.clear();  // The grace period starts again afterwards.
      if (!poked_) co_await sleep(kPause);
      continue;
    }
    for (const Source& source : sources()) {
      if (stopping_) break;
      const auto done = co_await pull(source);
      if (done || done.code() == Errc::cancelled) continue;
      log::info("moving shards from {} is incomplete and will be retried: {} {}", spelled(source.drive),
                to_string(done.error().code), done.error().detail);
      co_await sleep(kPause);
    }
    co_await remove_leftovers();
    copied_.count(0, Clock::now());
    if (!poked_) co_await sleep(kPause);
  }
}

boost::asio::awaitable<bool> Mover::is_reconciled() {
  const auto& map = parts_.keeper.current();
  const std::uint64_t version = map.version;
  if (version == reconciled_version_) co_return true;
  const auto state = co_await load_reconciliation(parts_.metadata, map);
  if (!state || *state != Reconciliation::done) co_return false;
  reconciled_version_ = version;
  co_return true;
}

const Mover::Incoming* Mover::Source::find(const volume::RecordInfo& record) const {
  const auto found = std::ranges::find_if(
      incoming, [&](const Incoming& each) { return each.set == record.set && each.shard == record.key.shard; });
  return found == incoming.end() ? nullptr : &*found;
}

std::vector<Mover::Source> Mover::sources() const {
  std::map<DriveIndex, Source> by_drive;
  const auto& map = parts_.keeper.current();
  for (const auto& set : map.sets) {
    for (const auto& move : set.moves) {
      const DriveIndex to = set.members[move.shard];
      if (move.done || !is_in(map, to) || !is_in(map, move.from)) continue;
      if (find_drive(map, move.from)->closing) continue;  // Most go back to it once its node has restarted.
      auto target = parts_.own(to);
      auto service = parts_.find(move.from);
      if (!target || !service) continue;
      Source& source = by_drive[move.from];
      source.drive = move.from;
      source.service = std::move(service);
      source.incoming.push_back({set.id, move.shard, set.epoch, to, move.from_uuid, std::move(target)});
    }
  }
  std::vector<Source> sources;
  for (auto& [drive, source] : by_drive) sources.push_back(std::move(source));
  return sources;
}

Task<> Mover::pull(const Source& source) {
  damaged_uploads_.clear();
  CO_TRY(co_await refuse_older_epochs(source));
  volume::RecordKey after;
  for (bool more = true; more;) {
    if (stopping_) co_return error(Errc::cancelled, "stopping");
    CO_TRY_LET(const auto page, co_await source.service->list(after, kMovePage));
    if (!page.empty()) CO_TRY(co_await pull_page(source, after, page));
    if (!page.empty()) after = page.back().key;
    more = page.size() == kMovePage;
  }
  // An interrupted pass may have left records on the targets unsynced.
  CO_TRY(co_await sync_targets(source));
  co_return co_await record_done(source);
}

/// Fences the source against further records of these shards, so that one scan finds them all.
Task<> Mover::refuse_older_epochs(const Source& source) {
  for (const Incoming& incoming : source.incoming) {
    CO_TRY(co_await source.service->raise_epoch(incoming.set, incoming.epoch));
  }
  co_return Unit{};
}

Task<> Mover::pull_page(const Source& source, volume::RecordKey before, const std::vector<volume::RecordInfo>& page) {
  std::map<DriveIndex, Epochs> there;
  std::vector<Copy> copies;
  for (const auto& record : page) {
    const Incoming* incoming = source.find(record);
    if (incoming == nullptr) continue;
    if (!there.contains(incoming->to)) {
      CO_TRY_LET(auto records, co_await records_between(*incoming->target, before, page.back().key));
      there.emplace(incoming->to, std::move(records));
    }
    const auto& records = there[incoming->to];
    const auto found = records.find(record.key);
    if (found != records.end()) {
      if (found->second >= record.set_epoch) continue;
      // A later record is either a copy of this one, or was rebuilt because this one is damaged.
      const auto own = co_await read_whole(incoming->target, record);
      if (own) continue;
    }
    copies.push_back({record, incoming});
  }
  if (copies.empty()) co_return Unit{};
  CO_TRY(co_await copy_all(source, copies));
  CO_TRY(co_await sync_targets(source));
  co_return co_await forget_freed(copies);
}

Task<> Mover::copy_all(const Source& source, const std::vector<Copy>& copies) {
  for (std::size_t first = 0; first < copies.size(); first += kCopiesAtOnce) {
    const auto begun = Clock::now();
    if (stopping_) co_return error(Errc::cancelled, "stopping");
    // A failing drive would fail every read. It is soon marked out.
    if (!is_in(parts_.keeper.current(), source.drive)) co_return error(Errc::drive_out, "marked out");
    const std::size_t end = std::min(copies.size(), first + kCopiesAtOnce);
    std::vector<Task<std::uint64_t>> tasks;
    for (std::size_t i = first; i < end; ++i) tasks.push_back(copy(source.service, copies[i]));
    const auto results = co_await gather(parts_.runtime, std::move(tasks));
    std::uint64_t copied = 0;
    for (std::size_t i = first; i < end; ++i) {
      const auto& result = results[i - first];
      if (result) copied += *result;
      if (result || result.code() == Errc::not_found) continue;  // Freed meanwhile.
      if (result.code() != Errc::corrupt) co_return result.error();
      CO_TRY(co_await record_damage(copies[i].record));
    }
    copied_.count(copied, Clock::now());
    const auto pause = background_pause(copied, options_.bytes_per_second, Clock::now() - begun, options_.yields_to);
    if (pause.count() > 0) co_await sleep(pause);
  }
  co_return Unit{};
}

/// Nothing is recorded of an extent that is not committed yet. Its commit would count on the drive that the shard has
/// moved to, so the move has to wait for it.
Task<> Mover::record_damage(const volume::RecordInfo& record) {
  const ExtentId extent = record.key.extent;
  CO_TRY(co_await record_owed_record(parts_.metadata, record.set, record.key));
  const ExtentId before{extent.lease, extent.counter - 1};  // Counters begin at 1.
  CO_TRY_LET(const auto listed, co_await parts_.metadata.list_degraded(before, 1));
  const erasure::ShardMask shard = erasure::ShardMask{1} << record.key.shard;
  if (!listed.empty() && listed.front().extent == extent && (listed.front().missing & shard) != 0) co_return Unit{};
  std::vector<ExtentId> extents(1, extent);
  CO_TRY_LET(const auto needed, co_await parts_.metadata.needed(std::move(extents)));
  if (needed.front()) damaged_uploads_.emplace(record.set, record.key.shard);
  co_return Unit{};
}

Task<std::uint64_t> Mover::copy(std::shared_ptr<volume::DriveService> from, Copy wanted) {
  const auto& record = wanted.record;
  CO_TRY_LET(auto read, co_await read_whole(std::move(from), record));
  volume::RecordHeader& header = read.header();
  const Incoming& incoming = *wanted.incoming;
  header.set_epoch = incoming.epoch.value;
  volume::Append append{.key = record.key,
                        .set = incoming.set,
                        .set_epoch = incoming.epoch,
                        .shape = {header.data_shards, header.parity_shards},  // An orphan's may not be its set's.
                        .extent_bytes = header.extent_bytes,
                        .chunk_bytes = header.chunk_bytes,
                        .owner_bucket = BucketId{header.owner_bucket},
                        .record = read.memory.span()};
  CO_TRY(co_await incoming.target->append(std::move(append)));
  co_return read.memory.size();
}

/// An extent may have been freed and removed from its drives between the read and the append.
Task<> Mover::forget_freed(const std::vector<Copy>& copies) {
  std::vector<ExtentId> extents;
  extents.reserve(copies.size());
  for (const Copy& each : copies) extents.push_back(each.record.key.extent);
  CO_TRY_LET(const auto needed, co_await parts_.metadata.needed(extents));
  for (std::size_t i = 0; i < copies.size(); ++i) {
    if (needed[i]) continue;
    const Copy& each = copies[i];
    if (metadata::has_pack_length(each.record.extent_bytes)) {
      CO_TRY_LET(const bool kept, co_await objects::packs_are_kept(parts_.metadata));
      if (kept) continue;
    }
    CO_TRY(FIRN_INVARIANT(!objects::is_reported_needed(each.record.key.extent, extents, needed)));
    std::vector<volume::RecordKey> keys(1, each.record.key);
    CO_TRY(co_await parts_.remove_left(each.incoming->to, std::move(keys), each.incoming->epoch));
  }
  co_return Unit{};
}

Task<> Mover::sync_targets(const Source& source) {
  std::set<DriveIndex> synced;
  for (const Incoming& incoming : source.incoming) {
    if (synced.insert(incoming.to).second) CO_TRY(co_await incoming.target->sync());
  }
  co_return Unit{};
}

Task<> Mover::record_done(const Source& source) {
  co_return co_await parts_.keeper.change([&source, this](MapChange& change) {
    const auto& map = parts_.keeper.current();
    for (const Incoming& incoming : source.incoming) {
      const auto* set = find_set(map, incoming.set);
      if (set == nullptr || damaged_uploads_.contains({incoming.set, incoming.shard})) continue;
      // The scan is valid only if the move is unchanged since it began. A move that was abandoned and restarted differs
      // only in the epoch.
      const bool same = std::ranges::any_of(set->moves, [&](const metadata::MoveRecord& move) {
        return move.shard == incoming.shard && move.from == source.drive && move.from_uuid == incoming.from_uuid;
      });
      if (same && set->epoch == incoming.epoch) change.finish_move(incoming.set, incoming.shard, incoming.to);
    }
  });
}

}  // namespace firn::server
