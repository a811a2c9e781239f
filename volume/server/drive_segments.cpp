// LocalDrive: how segments are taken, sealed and recycled.

#include <algorithm>
#include <cstring>

#include "firn/base/clock.h"
#include "firn/base/digest.h"
#include "firn/base/log.h"
#include "server/local_drive.h"

namespace firn::volume {

void LocalDrive::prepare_in_background(Lane& lane) {
  lane.preparing = true;
  run_in_background(&lane == &clients_ ? &LocalDrive::prepare_clients : &LocalDrive::prepare_rewriting);
}

Task<> LocalDrive::prepare_clients() { return prepare(clients_); }
Task<> LocalDrive::prepare_rewriting() { return prepare(rewriting_); }

Task<> LocalDrive::prepare(Lane& lane) {
  auto taken = co_await take_segment(lane.may_take_the_spare);
  {
    const std::lock_guard lock(mutex_);
    lane.preparing = false;
    ++lane.attempts;
    if (taken) {
      lane.prepared = std::move(taken).value();
      lane.refusal.reset();
    } else {
      lane.refusal = taken.error();
      // A rewrite that found no space must not trigger another rewrite.
      if (&lane == &clients_) wake_janitor();
    }
    room_.notify_all();
  }
  co_return Unit{};
}

void LocalDrive::grow_in_background() {
  clients_.preparing = true;
  run_in_background(&LocalDrive::grow_current);
}

Task<> LocalDrive::grow_current() {
  std::shared_ptr<OpenSegment> segment;
  Result<std::uint64_t> allocated = std::uint64_t{0};
  {
    const std::lock_guard lock(mutex_);
    // A failed write may have closed the segment meanwhile.
    if (clients_.current && clients_.current->unallocated_bytes() > 0) segment = clients_.current;
    if (segment) allocated = segment->allocated_bytes;
  }
  if (segment) allocated = co_await allocator_.grow(*segment->file(), *allocated);
  const std::lock_guard lock(mutex_);
  clients_.preparing = false;
  ++clients_.attempts;
  clients_.refusal = allocated ? std::nullopt : std::optional(allocated.error());
  if (segment && allocated) segment->allocated_bytes = *allocated;
  room_.notify_all();
  co_return Unit{};
}

/// How much of a segment is allocated before its first record, on a drive with that many segments.
std::uint64_t LocalDrive::initial_bytes(std::uint32_t segments) const {
  return segments > 1 ? identity_.segment_bytes : std::min(kGrowthStepBytesMin, identity_.segment_bytes);
}

Task<std::shared_ptr<OpenSegment>> LocalDrive::take_segment(bool may_take_the_spare) {
  for (;;) {
    std::optional<SegmentId> id;
    {
      const std::lock_guard lock(mutex_);
      if (fence_reason_ || stopping_) co_return refusal();
      // A drive's only segment needs no spare: there is nothing to rewrite before a second one is taken. It is
      // partly allocated, so rewriting never takes it.
      const bool only = segments_.size() == 1;
      if (may_take_the_spare ? !only : only || segments_.free_segments() > 1) id = segments_.take_free();
    }
    if (id) co_return co_await begin_incarnation(*id);
    // No spare segment: create one and retry.
    CO_TRY(co_await create_segment());
  }
}

Task<> LocalDrive::create_segment() {
  ByteRange range;
  {
    // Only the clients' lane creates the first segment, so this cannot change while the turn is awaited.
    const std::lock_guard lock(mutex_);
    range.length = initial_bytes(segments_.size() + 1);
  }
  CO_TRY_LET(const AsyncTurn::Pass turn, co_await allocator_.claim(range.length));
  SegmentId id;
  {
    const std::lock_guard lock(mutex_);
    id = SegmentId{segments_.size()};
  }
  CO_TRY_LET(auto file, co_await disk_->open(segment_path(id), Disk::Open::create));
  const auto taken = co_await allocator_.allocate(*file, range);
  Result<> allocated = taken ? Result<>() : taken.error();
  if (allocated) allocated = co_await disk_->sync_directory(directory_ + "/" + kSegmentsDirectory);
  if (!allocated) {
    file.reset();
    CO_TRY(co_await disk_->remove(segment_path(id)));
    co_return allocated;
  }
  const std::lock_guard lock(mutex_);
  segments_.add(id).present = true;
  segments_.keep_file(id, std::move(file), options_.open_segments_max);
  co_return Unit{};
}

Task<std::shared_ptr<OpenSegment>> LocalDrive::begin_incarnation(SegmentId id) {
  auto begun = co_await write_segment_header(id);
  if (!begun) {
    if (begun.code() != Errc::drive_full && begun.code() != Errc::slow_down) fence(begun.error());
    const std::lock_guard lock(mutex_);
    segments_.at(id).use = SegmentTable::Use::idle;
    segments_.at(id).row.state = SegmentState::free;
  }
  co_return begun;
}

Task<std::shared_ptr<OpenSegment>> LocalDrive::write_segment_header(SegmentId id) {
  CO_TRY_LET(auto file, co_await segment_file(id));
  ByteRange range;
  {
    const std::lock_guard lock(mutex_);
    range.length = initial_bytes(segments_.size());
  }
  // Waits for the pending direct writes of a killed process, and extends a truncated file.
  CO_TRY_LET(const std::uint64_t allocated_bytes, co_await allocator_.allocate(*file, range));
  // The header may be ahead of the index: it was prepared and never used.
  SegmentIdentity identity = segment_identity(identity_, id);
  auto old = co_await read_segment_header(file, identity);
  // An unreadable sector may have been torn by a power loss. Writing it repairs it.
  if (!old && old.code() != Errc::not_found && old.code() != Errc::io_error) co_return std::move(old).error();
  {
    const std::lock_guard lock(mutex_);
    const std::uint32_t last = segments_.at(id).row.incarnation;
    identity.incarnation = std::max(last, old ? old->incarnation : 0) + 1;
    birth_ = std::max(birth_, old ? old->birth : 0) + 1;
    identity.birth = birth_;
  }
  fill_random(std::as_writable_bytes(std::span(&identity.nonce, 1)));
  const auto now = static_cast<std::uint64_t>(system_clock_source().now_unix_ms());
  const Buffer header = make_segment_header(identity, now);
  CO_TRY(co_await file->write(0, header.view()));
  // Synced before the first record: a scan believes no record whose incarnation the header does not name.
  CO_TRY(co_await file->sync());
  // The index row must also be durable before the first record: crash recovery does not scan free segments.
  {
    CO_TRY_LET(const AsyncTurn::Pass turn, co_await take_index_turn());
    IndexBatch batch;
    {
      const std::lock_guard lock(mutex_);
      SegmentRow& row = segments_.at(id).row;
      row = SegmentRow{.state = SegmentState::active,
                       .incarnation = identity.incarnation,
                       .nonce = identity.nonce,
                       .birth = identity.birth,
                       .mark_bytes = kFirstRecordOffset};
      batch.put(id, row);
    }
    CO_TRY(co_await write_index(std::move(batch)));
  }
  CO_TRY(co_await flush_index());
  auto segment = std::make_shared<OpenSegment>(identity, std::move(file));
  segment->allocated_bytes = allocated_bytes;
  co_return segment;
}

Task<> LocalDrive::ensure_spare() {
  {
    const std::lock_guard lock(mutex_);
    if (segments_.free_segments() > 0 || segments_.size() == 0) co_return Unit{};
    if (segments_.size() == 1 && segments_.at(SegmentId{0}).row.state != SegmentState::sealed) co_return Unit{};
  }
  co_return co_await create_segment();
}

void LocalDrive::wake_janitor() {
  janitor_wanted_ = true;
  if (janitor_running_) return;
  janitor_running_ = true;
  run_in_background(&LocalDrive::janitor);
}

Task<> LocalDrive::janitor() {
  for (;;) {
    {
      const std::lock_guard lock(mutex_);
      if (!janitor_wanted_ || fence_reason_ || stopping_) {
        janitor_running_ = false;
        co_return Unit{};
      }
      janitor_wanted_ = false;
    }
    report(co_await seal_closing());
    report(co_await ensure_spare());
    report(co_await recycle_dead());
    const std::lock_guard lock(mutex_);
    start_rewriting();
  }
}

void LocalDrive::start_rewriting() {
  if (rewrite_running_ || fence_reason_ || stopping_) return;
  if (std::chrono::steady_clock::now() < rewrite_rests_until_) return;
  rewrite_running_ = true;
  run_in_background(&LocalDrive::rewrite);
}

Task<> LocalDrive::seal_closing() {
  std::vector<std::shared_ptr<OpenSegment>> full;
  std::uint64_t written = 0;
  {
    const std::lock_guard lock(mutex_);
    full = closing_;
    written = written_;
  }
  if (full.empty()) co_return Unit{};
  // Their last records may be unflushed, if an upload was abandoned.
  CO_TRY(co_await flush_to(written));
  Result<> outcome;
  for (auto& segment : full) {
    {
      const std::lock_guard lock(mutex_);
      if (!segment->quiet()) continue;  // The append in flight triggers another pass when it is indexed.
    }
    // The others can be sealed all the same.
    if (auto sealed = co_await seal(segment); !sealed) outcome = std::move(sealed);
  }
  co_return outcome;
}

/// Nothing if part of the segment is unreadable. Without a summary, an index rebuild scans the records.
Task<std::optional<std::vector<SummaryEntry>>> LocalDrive::summary_of(std::shared_ptr<OpenSegment> segment) {
  std::optional<std::vector<SummaryEntry>> entries;
  {
    const std::lock_guard lock(mutex_);
    entries = segment->summary();
  }
  if (entries) co_return entries;
  // Partly filled before the last start: its records are read back, payloads too. A rebuild of the index believes the
  // summary, and of a record that power loss tore the header may be sound.
  auto scanned = co_await scan_segment(segment->file(), segment->identity(), kFirstRecordOffset, ScanDepth::blocks);
  if (!scanned && scanned.code() != Errc::io_error) co_return std::move(scanned).error();
  if (!scanned || scanned->unreadable) co_return std::optional<std::vector<SummaryEntry>>{};
  // There may be unindexed records beyond the tail, from before a power loss.
  std::erase_if(scanned->entries, [&](const SummaryEntry& entry) { return entry.end_bytes() > segment->tail_bytes(); });
  co_return std::optional(std::move(scanned->entries));
}

Task<> LocalDrive::seal(std::shared_ptr<OpenSegment> segment) {
  CO_TRY_LET(const auto entries, co_await summary_of(segment));
  if (entries) CO_TRY(co_await write_summary(*segment, *entries));
  CO_TRY_LET(const AsyncTurn::Pass turn, co_await take_index_turn());
  IndexBatch batch;
  {
    const std::lock_guard lock(mutex_);
    std::erase(closing_, segment);
    SegmentTable::Segment& sealed = segments_.at(segment->id());
    sealed.row.state = SegmentState::sealed;
    sealed.row.mark_bytes = segment->tail_bytes();
    sealed.use = SegmentTable::Use::idle;
    if (sealed.row.live_records == 0) sealed.died = std::chrono::steady_clock::now();
    batch.put(segment->id(), sealed.row);
    janitor_wanted_ = true;
  }
  co_return co_await write_index(std::move(batch));
}

Task<> LocalDrive::write_summary(const OpenSegment& segment, const std::vector<SummaryEntry>& entries) {
  if (segment.tail_bytes() + summary_and_footer_bytes(entries.size()) > identity_.segment_bytes) {
    // More records than were counted: the segment does without.
    log::warn("{}: no space for the segment summary; sealing without one", segment_path(segment.id()));
    co_return Unit{};
  }
  const Buffer summary = make_summary(segment.identity(), entries);
  auto outcome = co_await segment.file()->write(identity_.segment_bytes - summary.size(), summary.view());
  if (outcome) outcome = co_await segment.file()->sync();
  if (!outcome && outcome.code() != Errc::drive_full) fence(outcome.error());
  co_return outcome;
}

std::vector<SegmentId> LocalDrive::due_for_recycling(std::chrono::steady_clock::time_point now) {
  std::vector<SegmentId> due;
  std::optional<std::chrono::steady_clock::time_point> next;
  for (std::uint32_t i = 0; i < segments_.size(); ++i) {
    SegmentTable::Segment& segment = segments_.at(SegmentId{i});
    if (!segment.died || segment.use != SegmentTable::Use::idle || segment.row.live_records != 0) continue;
    const auto when = *segment.died + options_.recycle_grace;
    if (when <= now) {
      segment.use = SegmentTable::Use::reclaimed;
      due.push_back(SegmentId{i});
    } else if (!next || when < *next) {
      next = when;
    }
  }
  if (next) wake_at(*next);
  return due;
}

/// The old records must be durably removed from the index before new ones overwrite them.
Task<> LocalDrive::forget_records(std::vector<SegmentId> dead) {
  {
    CO_TRY_LET(const AsyncTurn::Pass turn, co_await take_index_turn());
    IndexBatch batch;
    {
      const std::lock_guard lock(mutex_);
      for (const SegmentId id : dead) {
        SegmentRow row = segments_.at(id).row;
        row.state = SegmentState::free;
        row.live_bytes = 0;
        row.records = 0;
        batch.put(id, row);
      }
    }
    CO_TRY(co_await write_index(std::move(batch)));
  }
  co_return co_await flush_index();
}

Task<> LocalDrive::recycle_dead() {
  std::vector<SegmentId> due;
  {
    const std::lock_guard lock(mutex_);
    due = due_for_recycling(std::chrono::steady_clock::now());
  }
  if (due.empty()) co_return Unit{};
  auto forgotten = co_await forget_records(due);
  const std::lock_guard lock(mutex_);
  for (const SegmentId id : due) {
    SegmentTable::Segment& segment = segments_.at(id);
    segment.use = SegmentTable::Use::idle;
    if (!forgotten) continue;  // Still dead: tried again at the next occasion.
    segment.row.state = SegmentState::free;
    segment.row.live_bytes = 0;
    segment.row.records = 0;
    segment.died.reset();
    segment.damaged = false;
    ++stats_.segments_recycled;
    rewrite_rests_until_ = {};
  }
  if (forgotten) log::debug("{}: {} segments recycled", directory_, due.size());
  co_return forgotten;
}

void LocalDrive::wake_at(std::chrono::steady_clock::time_point when) {
  // The timer belongs to the home thread, on which the janitor runs.
  grace_timer_.expires_at(when);
  grace_timer_.async_wait([self = weak_from_this()](const boost::system::error_code& failure) {
    const auto drive = self.lock();
    if (failure || !drive) return;
    const std::lock_guard lock(drive->mutex_);
    drive->wake_janitor();
  });
}

}  // namespace firn::volume
