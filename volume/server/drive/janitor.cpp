#include "server/drive/janitor.h"

#include <algorithm>

#include "firn/base/invariant.h"
#include "firn/base/log.h"
#include "shard/segment_scan.h"

namespace firn::volume {

Janitor::Janitor(DriveCore& core, RecordIndex& index, Flusher& flusher, SegmentSupply& supply,
                 SegmentCompactor& compactor)
    : core_(core), index_(index), flusher_(flusher), supply_(supply), compactor_(compactor), grace_timer_(core.home) {
  for (std::uint32_t i = 0; i < core.segments.size(); ++i) {
    SegmentTable::Segment& segment = core.segments.at(SegmentId{i});
    if (segment.row.state != SegmentState::sealed || segment.row.live_records != 0) continue;
    // No reader from before the start is on its way. A process that dies again and again would never see the grace end.
    segment.died = std::chrono::steady_clock::now() - core.options.recycle_grace;
  }
}

void Janitor::wake() {
  wanted_ = true;
  if (running_) return;
  running_ = true;
  core_.run_in_background([this] { return run(); });
}

Task<> Janitor::run() {
  for (;;) {
    {
      const std::lock_guard lock(core_.mutex);
      if (!wanted_ || core_.is_closed()) {
        running_ = false;
        co_return Unit{};
      }
      wanted_ = false;
    }
    core_.report(co_await seal_closing());
    core_.report(co_await supply_.ensure_spare());
    core_.report(co_await recycle_dead());
    const std::lock_guard lock(core_.mutex);
    compactor_.start();
  }
}

Task<> Janitor::seal_closing() {
  std::vector<std::shared_ptr<OpenSegment>> full;
  std::uint64_t written = 0;
  {
    const std::lock_guard lock(core_.mutex);
    full = core_.lanes.closing;
    written = flusher_.written();
  }
  if (full.empty()) co_return Unit{};
  // Their last records may be unflushed, if an upload was abandoned.
  CO_TRY(co_await flusher_.flush_to(written));
  Result<> outcome;
  for (auto& segment : full) {
    {
      const std::lock_guard lock(core_.mutex);
      if (!segment->quiet()) continue;  // The append in flight triggers another pass when it is indexed.
    }
    // The others can be sealed all the same.
    if (auto sealed = co_await seal(segment); !sealed) outcome = std::move(sealed);
  }
  co_return outcome;
}

/// Nothing if part of the segment is unreadable. Without a summary, an index rebuild scans the records.
Task<std::optional<std::vector<SummaryEntry>>> Janitor::summary_of(std::shared_ptr<OpenSegment> segment) {
  std::optional<std::vector<SummaryEntry>> entries;
  {
    const std::lock_guard lock(core_.mutex);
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

Task<> Janitor::seal(std::shared_ptr<OpenSegment> segment) {
  CO_TRY_LET(const auto entries, co_await summary_of(segment));
  if (entries) CO_TRY(co_await write_summary(*segment, *entries));
  CO_TRY_LET(const AsyncTurn::Pass turn, co_await index_.take_turn());
  IndexBatch batch;
  {
    const std::lock_guard lock(core_.mutex);
    std::erase(core_.lanes.closing, segment);
    SegmentTable::Segment& sealed = core_.segments.at(segment->id());
    sealed.row.state = SegmentState::sealed;
    sealed.row.mark_bytes = segment->tail_bytes();
    sealed.use = SegmentTable::Use::idle;
    if (sealed.row.live_records == 0) sealed.died = std::chrono::steady_clock::now();
    batch.put(segment->id(), sealed.row);
    wanted_ = true;
  }
  co_return co_await index_.write(std::move(batch));
}

Task<> Janitor::write_summary(const OpenSegment& segment, const std::vector<SummaryEntry>& entries) {
  if (segment.tail_bytes() + summary_and_footer_bytes(entries.size()) > core_.identity.segment_bytes) {
    // More records than were counted: the segment does without.
    log::warn("{}: no space for the segment summary; sealing without one", core_.segment_path(segment.id()));
    co_return Unit{};
  }
  const Buffer summary = make_summary(segment.identity(), entries);
  auto outcome = co_await segment.file()->write(core_.identity.segment_bytes - summary.size(), summary.view());
  if (outcome) outcome = co_await segment.file()->sync();
  if (!outcome && outcome.code() != Errc::drive_full) core_.fence(outcome.error());
  co_return outcome;
}

std::vector<SegmentId> Janitor::due_for_recycling(std::chrono::steady_clock::time_point now) {
  std::vector<SegmentId> due;
  std::optional<std::chrono::steady_clock::time_point> next;
  for (std::uint32_t i = 0; i < core_.segments.size(); ++i) {
    SegmentTable::Segment& segment = core_.segments.at(SegmentId{i});
    if (!segment.died || segment.use != SegmentTable::Use::idle || segment.row.live_records != 0) continue;
    const auto when = *segment.died + core_.options.recycle_grace;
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
Task<> Janitor::forget_records(std::vector<SegmentId> dead) {
  {
    CO_TRY_LET(const AsyncTurn::Pass turn, co_await index_.take_turn());
    IndexBatch batch;
    {
      const std::lock_guard lock(core_.mutex);
      for (const SegmentId id : dead) {
        SegmentRow row = core_.segments.at(id).row;
        CO_TRY(FIRN_INVARIANT(row.state == SegmentState::sealed && row.live_records == 0));
        row.state = SegmentState::free;
        row.live_bytes = 0;
        row.records = 0;
        batch.put(id, row);
      }
    }
    CO_TRY(co_await index_.write(std::move(batch)));
  }
  co_return co_await index_.flush();
}

Task<> Janitor::recycle_dead() {
  std::vector<SegmentId> due;
  {
    const std::lock_guard lock(core_.mutex);
    due = due_for_recycling(std::chrono::steady_clock::now());
  }
  if (due.empty()) co_return Unit{};
  auto forgotten = co_await forget_records(due);
  const std::lock_guard lock(core_.mutex);
  for (const SegmentId id : due) {
    SegmentTable::Segment& segment = core_.segments.at(id);
    segment.use = SegmentTable::Use::idle;
    if (!forgotten) continue;  // Still dead: tried again at the next occasion.
    segment.row.state = SegmentState::free;
    segment.row.live_bytes = 0;
    segment.row.records = 0;
    segment.died.reset();
    segment.damaged = false;
    ++core_.stats.segments_recycled;
    compactor_.found_room();
  }
  if (forgotten) log::debug("{}: {} segments recycled", core_.directory, due.size());
  co_return forgotten;
}

void Janitor::wake_at(std::chrono::steady_clock::time_point when) {
  // The timer belongs to the home thread, on which the janitor runs.
  grace_timer_.expires_at(when);
  grace_timer_.async_wait(
      [this, owner = std::weak_ptr(core_.owner.keep_alive())](const boost::system::error_code& failure) {
        const auto drive = owner.lock();
        if (failure || !drive) return;
        const std::lock_guard lock(core_.mutex);
        wake();
      });
}

}  // namespace firn::volume
