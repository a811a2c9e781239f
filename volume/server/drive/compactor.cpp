#include "server/drive/compactor.h"

#include <algorithm>
#include <unordered_set>

#include "firn/base/invariant.h"
#include "firn/base/log.h"
#include "server/pace.h"
#include "shard/segment_scan.h"

namespace firn::volume {
namespace {

/// Live share, in percent of a segment, up to which moving the rest is worth its bandwidth: half a segment is read and
/// written to win one half.
constexpr std::uint64_t kLivePercentMax = 50;
/// The same while space is short: anything that wins a sixth of a segment.
constexpr std::uint64_t kLivePercentMaxWhenShort = 84;
/// Space is short when fewer segments than this share of the drive can still be taken, and always below two.
constexpr std::uint64_t kShortShare = 20;
constexpr std::uint64_t kShortSegmentsMin = 2;
/// Moved before they are flushed and the index is repointed, together.
constexpr std::size_t kMovesMax = 64;
/// The pause after a rewrite finds no space. Otherwise every rejected append would trigger a useless segment read.
constexpr std::chrono::seconds kRestWhenFull{1};

/// With this many bytes of records, a segment may have no room for the next one. Its copy would be no fuller.
constexpr std::uint64_t full_bytes(std::uint64_t segment_bytes) {
  return segment_bytes - kFirstRecordOffset - kRecordBytesMax - summary_and_footer_bytes(segment_bytes / kPageBytes);
}

}  // namespace

void SegmentCompactor::start() {
  if (running_ || core_.is_closed()) return;
  if (std::chrono::steady_clock::now() < rests_until_) return;
  running_ = true;
  core_.run_in_background([this] { return rewrite(); });
}

Task<std::optional<SegmentId>> SegmentCompactor::pick_for_rewriting() {
  CO_TRY_LET(const std::uint64_t usable, co_await core_.allocator.usable_bytes());
  const std::uint64_t creatable = usable / core_.identity.segment_bytes;
  const std::lock_guard lock(core_.mutex);
  if (core_.is_closed()) co_return std::optional<SegmentId>{};
  const std::uint64_t takable = creatable + core_.segments.free_segments();
  const bool is_short = takable <= std::max(kShortSegmentsMin, (core_.segments.size() + creatable) / kShortShare);
  const std::uint64_t percent = is_short ? kLivePercentMaxWhenShort : kLivePercentMax;
  const std::uint64_t segment_bytes = core_.identity.segment_bytes;
  const auto picked = core_.segments.emptiest(segment_bytes / 100 * percent, full_bytes(segment_bytes));
  if (!picked) co_return picked;
  core_.segments.at(*picked).use = SegmentTable::Use::reclaimed;
  core_.segments.at(*picked).damaged = true;  // Until it is emptied, or the damaged record is repaired or removed.
  co_return picked;
}

Task<> SegmentCompactor::rewrite() {
  for (;;) {
    auto picked = co_await pick_for_rewriting();
    if (!picked || !*picked) break;
    const SegmentId id = **picked;
    std::uint64_t recycled = 0;
    {
      const std::lock_guard lock(core_.mutex);
      recycled = core_.stats.segments_recycled;
    }
    auto emptied = co_await empty_segment(id);
    const std::lock_guard lock(core_.mutex);
    SegmentTable::Segment& segment = core_.segments.at(id);
    segment.use = SegmentTable::Use::idle;
    const bool damage = is_damage(emptied.code());
    segment.damaged = segment.damaged && damage;
    if (emptied.code() == Errc::drive_full) {
      if (core_.stats.segments_recycled != recycled) continue;  // There is room now.
      rests_until_ = std::chrono::steady_clock::now() + kRestWhenFull;
      running_ = false;
      co_return Unit{};
    }
    if (!emptied) {
      log::info("{}: cannot compact segment {}: {}", core_.directory, id.value, emptied.error().detail);
      if (!damage) break;  // Fenced or stopping: not this segment's fault.
      continue;
    }
    // Every record was visited. Any remaining count comes from records that were appended twice.
    segment.row.live_bytes = 0;
    segment.row.live_records = 0;
    segment.died = std::chrono::steady_clock::now();
    core_.owner.wake_janitor();
  }
  const std::lock_guard lock(core_.mutex);
  running_ = false;
  co_return Unit{};
}

Task<> SegmentCompactor::empty_segment(SegmentId id) {
  CO_TRY_LET(auto file, co_await core_.segment_file(id));
  SegmentIdentity identity;
  {
    const std::lock_guard lock(core_.mutex);
    identity = segment_identity(core_.identity, id, core_.segments.at(id).row);
  }
  auto entries = co_await read_summary(file, identity);
  if (!entries && entries.code() != Errc::not_found && !is_damage(entries.code())) {
    co_return std::move(entries).error();
  }
  Result<> complete;
  if (!entries) {
    CO_TRY_LET(ScannedSegment scanned, co_await scan_segment(file, identity, kFirstRecordOffset, ScanDepth::headers));
    entries = std::move(scanned.entries);
    if (scanned.unreadable) complete = error(Errc::io_error, "part of the segment is unreadable");
  }
  Pace pace(core_.options.rewrite_bytes_per_second, core_.stopping);
  std::vector<Move> moves;
  Result<> outcome;
  for (const SummaryEntry& entry : *entries) {
    auto moved = co_await move_record(entry, identity, file);
    if (!moved) {
      outcome = std::move(moved).error();
      break;
    }
    if (!*moved) continue;
    const std::uint64_t bytes = (*moved)->from.record_bytes();
    moves.push_back(std::move(**moved));
    if (moves.size() >= kMovesMax) CO_TRY(co_await finish_moves(std::exchange(moves, {})));
    co_await pace.spent(2 * bytes);
  }
  // Finish the records moved before a failure too: their reserved space must be resolved.
  CO_TRY(co_await finish_moves(std::move(moves)));
  co_return outcome ? complete : outcome;
}

Task<std::optional<SegmentCompactor::Move>> SegmentCompactor::move_record(const SummaryEntry& entry,
                                                                          const SegmentIdentity& from,
                                                                          const std::shared_ptr<DiskFile>& file) {
  if (core_.stopping || core_.fenced()) co_return error(Errc::cancelled, "the drive is closing");
  auto live = co_await index_.find(entry.key());
  if (!live && live.code() == Errc::not_found) co_return std::optional<Move>{};
  if (!live) co_return std::move(live).error();
  Move move{.key = entry.key(), .from = *live, .to = *live, .segment = nullptr, .ticket = 0};
  const RecordRow here{.segment = from.segment, .incarnation = from.incarnation, .page = entry.page};
  if (!live->same_place(here)) co_return std::optional<Move>{};

  auto read = co_await read_record(file, from, move.key, *live);
  if (!read) {
    core_.report_damage({.key = move.key, .set = live->set, .reason = read.error().code}, read.error());
    co_return std::move(read).error();
  }
  Buffer record = std::move(read).value();
  RecordHeader& header = *reinterpret_cast<RecordHeader*>(record.data());
  CO_TRY_LET(Reserved reserved, co_await appender_.reserve(core_.lanes.rewriting, record.size(), nullptr));
  const SegmentIdentity& to = reserved.segment->identity();
  header.segment = to.segment.value;
  header.segment_incarnation = to.incarnation;
  header.segment_nonce = to.nonce;
  header.offset_bytes = reserved.place.offset_bytes;
  seal_header(header);
  auto written = co_await reserved.segment->file()->write(reserved.place.offset_bytes, record.view());

  move.to.segment = to.segment;
  move.to.incarnation = to.incarnation;
  move.to.page = static_cast<std::uint32_t>(reserved.place.offset_bytes / kPageBytes);
  move.segment = reserved.segment;
  move.ticket = reserved.place.ticket;
  const std::lock_guard lock(core_.mutex);
  reserved.segment->written(reserved.place.ticket, written ? std::optional(summary_entry(header)) : std::nullopt);
  core_.room.notify_all();
  if (!written) co_return appender_.write_failed(core_.lanes.rewriting, reserved, written.error());
  move.write = flusher_.count_written(record.size());
  core_.stats.rewritten_bytes += record.size();
  co_return std::optional(std::move(move));
}

Task<AsyncTurn::Pass> SegmentCompactor::take_turn_to_repoint(const std::vector<Move>& moves) {
  {
    const std::lock_guard lock(core_.mutex);
    // The index must not name a copy that a power loss could take.
    for (const Move& move : moves) CO_TRY(FIRN_INVARIANT(flusher_.is_durable(move.write)));
  }
  co_return co_await index_.take_turn();
}

Task<> SegmentCompactor::finish_moves(std::vector<Move> moves) {
  if (moves.empty()) co_return Unit{};
  CO_TRY(co_await flusher_.flush_now());
  auto taken = co_await take_turn_to_repoint(moves);
  if (!taken) {
    // The originals remain valid, and the copies will never be read.
    const std::lock_guard lock(core_.mutex);
    for (const Move& move : moves) move.segment->settled(move.ticket);
    co_return std::move(taken).error();
  }
  const AsyncTurn::Pass turn = std::move(taken).value();
  std::vector<bool> current(moves.size());
  Result<> looked_up;
  for (std::size_t i = 0; i < moves.size(); ++i) {
    // Check whether the record was removed or replaced during the move. The index cannot change during this turn.
    const auto found = co_await index_.find(moves[i].key);
    current[i] = found && found->same_place(moves[i].from);
    // After a failed lookup the index may still point to the old location, so the segment must not count as empty.
    if (!found && found.code() != Errc::not_found) looked_up = found.error();
  }
  IndexBatch batch;
  {
    const auto now = std::chrono::steady_clock::now();
    const std::lock_guard lock(core_.mutex);
    std::unordered_set<SegmentId> touched;
    for (std::size_t i = 0; i < moves.size(); ++i) {
      const Move& move = moves[i];
      move.segment->settled(move.ticket);
      touched.insert(move.to.segment);
      SegmentRow& row = core_.segments.at(move.to.segment).row;
      row.mark_bytes = move.segment->mark_bytes();
      row.records = move.segment->records();
      if (!current[i]) continue;
      batch.put(move.key, move.to);
      core_.segments.remove_live(move.from, now);
      core_.segments.add_live(move.to);
      touched.insert(move.from.segment);
    }
    for (const SegmentId segment : touched) batch.put(segment, core_.segments.at(segment).row);
  }
  CO_TRY(co_await index_.write(std::move(batch)));
  const std::lock_guard lock(core_.mutex);
  if (!core_.lanes.closing.empty()) core_.owner.wake_janitor();
  co_return looked_up;
}

}  // namespace firn::volume
