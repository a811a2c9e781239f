#include "server/drive/flusher.h"

#include <algorithm>
#include <iterator>

namespace firn::volume {

void Flusher::add(Written record, std::uint64_t record_bytes) {
  index_.add_pending(record.key, record.row);
  unsynced_.push_back(std::move(record));
  count_written(record_bytes);
  if (unsynced_bytes_ >= kUnsyncedBytesSoft && !flushing_) flush_in_background();
}

std::uint64_t Flusher::count_written(std::uint64_t record_bytes) {
  unsynced_bytes_ += record_bytes;
  index_.count_written(record_bytes);
  return ++written_;
}

Task<> Flusher::flush_to(std::uint64_t target) {
  for (;;) {
    std::unique_lock lock(core_.mutex);
    if (durable_ >= target) co_return Unit{};
    if (core_.fence_reason) co_return error(Errc::io_error, core_.fence_reason->detail);
    if (flushing_) {
      co_await core_.flushed.wait(lock);
      continue;
    }
    flushing_ = true;
    lock.unlock();
    co_await gather_writes();
    lock.lock();
    Flush flush = take_flush();
    lock.unlock();
    CO_TRY(co_await run_flush(std::move(flush)));
  }
}

/// Lets nearly complete writes join the next flush: yields until two turns of the event loop complete none. A device
/// flush costs far more, and on a busy device each saved flush reduces client latency.
boost::asio::awaitable<void> Flusher::gather_writes() {
  constexpr unsigned kQuietTurns = 2;
  constexpr unsigned kTurnsMax = 16;
  std::uint64_t seen = 0;
  for (unsigned turns = 0, quiet = 0; turns < kTurnsMax && quiet < kQuietTurns; ++turns) {
    co_await boost::asio::post(boost::asio::use_awaitable);
    const std::lock_guard lock(core_.mutex);
    quiet = written_ == seen ? quiet + 1 : 0;
    seen = written_;
  }
}

Flusher::Flush Flusher::take_flush() {
  // These writes are all complete, so the next flush covers them.
  Flush flush{.segments = {}, .records = std::move(unsynced_), .target = written_, .bytes = unsynced_bytes_};
  unsynced_.clear();
  core_.lanes.for_each_segment([&flush](const std::shared_ptr<OpenSegment>& segment) {
    if (!segment->dirty) return;
    segment->dirty = false;
    flush.segments.push_back(segment);
  });
  return flush;
}

Task<> Flusher::run_flush(Flush flush) {
  Result<> outcome;
  for (const auto& segment : flush.segments) {
    outcome = co_await segment->file()->sync();
    if (!outcome) break;
  }
  {
    AsyncCondition::Wakeups wakeups;
    const std::lock_guard lock(core_.mutex);
    flushing_ = false;
    ++core_.stats.flushes;
    if (outcome) {
      durable_ = flush.target;
      std::ranges::move(flush.records, std::back_inserter(unsettled_));
      unsynced_bytes_ -= flush.bytes;
    } else {
      // The kernel may have dropped the pages that it could not write, so a later flush proves nothing about them.
      core_.fence_locked(outcome.error());
    }
    core_.room.notify_all(wakeups);
    core_.flushed.notify_all(wakeups);
  }
  if (!outcome) co_return error(Errc::io_error, outcome.error().detail);
  const auto settled = co_await settle();
  // The records are durable and readable without the index. Crash recovery scans for them.
  if (settled.code() == Errc::drive_full) co_return Unit{};
  co_return settled;
}

Task<> Flusher::settle() {
  {
    const std::lock_guard lock(core_.mutex);
    if (unsettled_.empty() && !index_.is_full()) co_return Unit{};
  }
  CO_TRY_LET(const AsyncTurn::Pass turn, co_await index_.take_turn());
  std::vector<Written> records;
  {
    const std::lock_guard lock(core_.mutex);
    records.swap(unsettled_);
  }
  if (records.empty()) co_return Unit{};
  // Repair appends over a damaged record, whose old copy becomes garbage. New keys sort last, so this check costs one
  // write buffer lookup. If it would need a disk read, the old copy counts as live until its segment is rewritten.
  std::vector<std::optional<Result<RecordRow>>> earlier;
  std::vector<Index::Row> rows;
  earlier.reserve(records.size());
  rows.reserve(records.size());
  for (const Written& record : records) {
    earlier.push_back(index_.find_cached(record.key));
    rows.push_back({record.key, record.row});
  }
  IndexBatch batch;
  {
    const auto now = std::chrono::steady_clock::now();
    const std::lock_guard lock(core_.mutex);
    std::vector<OpenSegment*> touched;
    for (std::size_t i = 0; i < records.size(); ++i) {
      const Written& record = records[i];
      if (index_.is_pending(record.key, record.row)) {
        batch.put(record.key, record.row);
        core_.segments.add_live(record.row);
        if (earlier[i]) forget_copy(*earlier[i], now, batch);
      }
      record.segment->settled(record.ticket);
      if (std::find(touched.begin(), touched.end(), record.segment.get()) == touched.end()) {
        touched.push_back(record.segment.get());
      }
    }
    for (const OpenSegment* segment : touched) {
      SegmentRow& row = core_.segments.at(segment->id()).row;
      row.mark_bytes = segment->mark_bytes();
      row.records = segment->records();
      batch.put(segment->id(), row);
    }
  }
  CO_TRY(co_await index_.write(std::move(batch), std::move(rows)));
  const std::lock_guard lock(core_.mutex);
  if (!core_.lanes.closing.empty()) core_.owner.wake_janitor();
  index_.flush_when_due();
  co_return Unit{};
}

void Flusher::forget_copy(const Result<RecordRow>& copy, std::chrono::steady_clock::time_point now, IndexBatch& batch) {
  if (!copy || !core_.segments.contains(copy->segment)) return;
  core_.segments.remove_live(*copy, now);
  SegmentTable::Segment& segment = core_.segments.at(copy->segment);
  segment.damaged = false;  // This record may have blocked the segment's rewrite.
  batch.put(copy->segment, segment.row);
}

Task<> Flusher::flush_now() {
  std::uint64_t target = 0;
  {
    const std::lock_guard lock(core_.mutex);
    background_flush_ = false;
    target = written_;
  }
  co_return co_await flush_to(target);
}

void Flusher::flush_in_background() {
  if (background_flush_) return;
  background_flush_ = true;
  core_.run_in_background([this] { return flush_now(); });
}

}  // namespace firn::volume
