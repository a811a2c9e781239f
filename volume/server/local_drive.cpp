#include "server/local_drive.h"

#include <algorithm>
#include <boost/asio/as_tuple.hpp>
#include <boost/asio/bind_executor.hpp>

#include "firn/base/log.h"
#include "firn/base/spelled.h"

namespace firn::volume {
namespace {

constexpr std::chrono::seconds kFailedClosePatience{5};
/// Between attempts while the drive has no space.
constexpr std::chrono::seconds kSpacePause{1};

}  // namespace

LocalDrive::LocalDrive(DriveParts parts)
    : core_(*this, parts),
      lock_(std::move(parts.lock)),
      index_(core_, std::move(parts.index)),
      epochs_(core_, flusher_, std::move(parts.epochs)),
      supply_(core_, index_, parts.birth) {}

void LocalDrive::start() {
  core_.calls->on_silence([self = weak_from_this()](const Error& why) {
    if (const auto drive = self.lock()) drive->fence(why);
  });
  const std::lock_guard lock(core_.mutex);
  if (!core_.lanes.clients.current) appender_.prepare_in_background(core_.lanes.clients);
  janitor_.wake();
  core_.run_in_background([this] { return epochs_.keep_reserve(); });
  if (core_.options.scrub_period.count() > 0) core_.run_in_background([this] { return scrubber_.keep_scrubbing(); });
}

bool LocalDrive::may_recover() const {
  const std::lock_guard lock(core_.mutex);
  return core_.fence_reason &&
         (core_.fence_reason->code == Errc::request_timeout || core_.fence_reason->code == Errc::corrupt);
}

/// Abandoned calls hold the lock until the drive responds.
bool LocalDrive::may_be_reopened() const { return may_recover() && lock_.use_count() == 1; }

Task<> LocalDrive::sync() {
  const DriveCore::Pass pass(core_);
  const CallCounter::Call call(syncs_);
  std::uint64_t target = 0;
  {
    const std::lock_guard lock(core_.mutex);
    if (core_.is_closed()) co_return core_.refusal();
    target = flusher_.written();
  }
  co_return co_await flusher_.flush_to(target);
}

Task<> LocalDrive::probe() {
  const DriveCore::Pass pass(core_);
  const CallCounter::Call call(syncs_);
  co_return co_await epochs_.probe();
}

Task<> LocalDrive::sync_index() {
  const DriveCore::Pass pass(core_);
  {
    const std::lock_guard lock(core_.mutex);
    if (core_.is_closed()) co_return core_.refusal();
  }
  co_return co_await index_.flush();
}

Task<DriveUsage> LocalDrive::usage() {
  const DriveCore::Pass pass(core_);
  if (core_.stopping) co_return error(Errc::drive_out, core_.directory + " is closed");
  CO_TRY_LET(const std::uint64_t usable, co_await core_.allocator.usable_bytes());
  const std::uint64_t segment_bytes = core_.identity.segment_bytes;
  const std::lock_guard lock(core_.mutex);
  const std::shared_ptr<OpenSegment>& newest =
      core_.lanes.clients.current ? core_.lanes.clients.current : core_.lanes.clients.prepared;
  const std::uint64_t unallocated = newest ? newest->unallocated_bytes() : 0;
  const std::uint64_t reachable =
      core_.segments.size() * segment_bytes - unallocated + usable / kGrowthStepBytesMin * kGrowthStepBytesMin;
  DriveUsage usage;
  // One segment is reserved for rewrites, and counts as neither capacity nor usage. The first segment is filled without
  // that reserve.
  usage.capacity_bytes =
      reachable < segment_bytes ? reachable : std::max<std::uint64_t>(reachable / segment_bytes - 1, 1) * segment_bytes;
  usage.allocated_bytes =
      std::min(core_.segments.occupied_segments() * segment_bytes - unallocated, usage.capacity_bytes);
  usage.live_bytes = core_.segments.live_bytes() + index_.pending_bytes();
  co_return usage;
}

DriveStats LocalDrive::stats() const {
  const std::lock_guard lock(core_.mutex);
  DriveStats stats = core_.stats;
  stats.highest_epoch = std::max(stats.highest_epoch, epochs_.highest());
  stats.reads = reader_.reads();
  stats.read_bytes = reader_.read_bytes();
  return stats;
}

Task<> LocalDrive::recovery_noted() {
  IndexBatch batch;
  batch.remove_recovered();
  CO_TRY(co_await tell_no_more(std::move(batch)));
  const std::lock_guard lock(core_.mutex);
  core_.stats.recovered_from.reset();
  co_return Unit{};
}

Task<> LocalDrive::rebuild_noted() {
  {
    const std::lock_guard lock(core_.mutex);
    core_.stats.rebuilt = false;  // A full drive reports it again at its next start.
  }
  IndexBatch batch;
  batch.remove_rebuilt();
  co_return co_await tell_no_more(std::move(batch));
}

/// Not flushed: after a crash the condition is merely reported twice.
Task<> LocalDrive::tell_no_more(IndexBatch batch) {
  const DriveCore::Pass pass(core_);
  CO_TRY_LET(const AsyncTurn::Pass turn, co_await index_.take_turn());
  {
    const std::lock_guard lock(core_.mutex);
    if (core_.is_closed()) co_return core_.refusal();
  }
  co_return co_await index_.write(std::move(batch));
}

void LocalDrive::found_no_space() {
  core_.room.notify_all();  // Appends are rejected from now on.
  if (std::exchange(awaiting_space_, true)) return;
  log::warn("{}: {} is full: it rejects writes until space is freed", core_.directory, spelled(core_.identity.index));
  core_.run_in_background([this] { return await_space(); });
}

/// Retries the writes that found no space until they succeed. Index changes retry too, but there may be none.
Task<> LocalDrive::await_space() {
  while (!core_.stopping) {
    space_timer_.expires_after(kSpacePause);
    co_await space_timer_.async_wait(boost::asio::as_tuple(boost::asio::use_awaitable));
    core_.report(co_await flusher_.settle());
    core_.report(co_await epochs_.catch_up());
    const std::lock_guard lock(core_.mutex);
    if (!core_.fence_reason && (index_.is_full() || epochs_.is_owed())) continue;
    awaiting_space_ = false;
    if (!core_.fence_reason) log::info("{}: {} has space again", core_.directory, spelled(core_.identity.index));
    janitor_.wake();
    break;
  }
  co_return Unit{};
}

Task<> LocalDrive::stop() {
  const bool is_first = co_await core_.stop_calls();
  if (!is_first) co_return Unit{};
  const auto caller = co_await boost::asio::this_coro::executor;
  co_await boost::asio::post(boost::asio::bind_executor(core_.home, boost::asio::use_awaitable));
  janitor_.cancel_timer();
  scrubber_.cancel_timer();
  space_timer_.cancel();
  co_await core_.gate.close();
  co_await boost::asio::post(boost::asio::bind_executor(caller, boost::asio::use_awaitable));
  Result<> outcome;
  if (!core_.fenced()) outcome = co_await write_clean_end();
  close_segments();
  std::function<Result<>()> close = [index = index_.release(), lock = std::move(lock_)]() mutable -> Result<> {
    index.reset();
    lock.reset();
    return {};
  };
  // A failed drive may hang, and must not delay the stop. It stays locked until it responds.
  const Result<> closed =
      co_await core_.calls->run(std::move(close), core_.fenced() ? kFailedClosePatience : kDrivePatience);
  co_return closed ? outcome : closed;
}

/// An idle thread may keep a reference to this object for long, and must not keep the file system mounted.
void LocalDrive::close_segments() {
  Lanes lanes({});
  std::vector<std::shared_ptr<DiskFile>> files;  // Both close their files after the mutex is released.
  const std::lock_guard lock(core_.mutex);
  std::swap(lanes, core_.lanes);
  files = core_.segments.take_files();
  flusher_.forget_records();
}

Task<> LocalDrive::write_clean_end() {
  CO_TRY(co_await flusher_.flush_now());
  // A clean drive is not scanned at its next start: nothing may be missing in the index.
  CO_TRY(co_await flusher_.settle());
  CO_TRY_LET(const AsyncTurn::Pass turn, co_await index_.take_turn());
  IndexBatch batch;
  {
    const std::lock_guard lock(core_.mutex);
    core_.lanes.for_each_segment([this, &batch](const std::shared_ptr<OpenSegment>& segment) {
      if (segment->records() == 0) return;
      SegmentRow& row = core_.segments.at(segment->id()).row;
      row.mark_bytes = segment->mark_bytes();
      batch.put(segment->id(), row);
    });
  }
  CO_TRY(co_await index_.write(std::move(batch)));
  CO_TRY(co_await index_.flush());
  co_return co_await core_.disk->replace_small(core_.directory + "/" + kCleanFile,
                                               make_clean_file(core_.identity.drive, DriveEnd::clean));
}

}  // namespace firn::volume
