#include "server/local_drive.h"

#include <algorithm>
#include <boost/asio/bind_executor.hpp>
#include <boost/asio/co_spawn.hpp>
#include <boost/asio/detached.hpp>

#include "firn/base/log.h"
#include "firn/base/spelled.h"

namespace firn::volume {
namespace {

constexpr std::chrono::seconds kFailedClosePatience{5};

}  // namespace

LocalDrive::LocalDrive(DriveParts parts)
    : calls_(std::move(parts.calls)),
      disk_(std::move(parts.disk)),
      directory_(std::move(parts.directory)),
      identity_(parts.identity),
      options_(std::move(parts.options)),
      lock_(std::move(parts.lock)),
      index_(std::move(parts.index)),
      home_(parts.runtime.io(identity_.index.value % parts.runtime.io_threads())),
      gate_(home_.get_executor()),
      grace_timer_(home_),
      scrub_timer_(home_),
      space_timer_(home_),
      allocator_(disk_, {.directory = directory_,
                         .segment_bytes = identity_.segment_bytes,
                         .reserve_bytes = options_.reserve_bytes,
                         .device = parts.device}),
      segments_(std::move(parts.segments)),
      epochs_(std::move(parts.epochs)),
      birth_(parts.birth),
      index_flushed_at_(std::chrono::steady_clock::now()),
      stats_(parts.stats) {
  rewriting_.may_take_the_spare = true;
  closing_ = std::move(parts.open_segments);
  if (!closing_.empty()) {
    clients_.current = std::move(closing_.back());
    closing_.pop_back();
  }
  for (std::uint32_t i = 0; i < segments_.size(); ++i) {
    SegmentTable::Segment& segment = segments_.at(SegmentId{i});
    if (segment.row.state != SegmentState::sealed || segment.row.live_records != 0) continue;
    // No reader from before the start is on its way. A process that dies again and again would never see the grace end.
    segment.died = index_flushed_at_ - options_.recycle_grace;
  }
}

void LocalDrive::start() {
  calls_->on_silence([self = weak_from_this()](const Error& why) {
    if (const auto drive = self.lock()) drive->fence(why);
  });
  const std::lock_guard lock(mutex_);
  if (!clients_.current) prepare_in_background(clients_);
  wake_janitor();
  run_in_background(&LocalDrive::keep_reserve);
  if (options_.scrub_period.count() > 0) run_in_background(&LocalDrive::keep_scrubbing);
}

bool LocalDrive::may_recover() const {
  const std::lock_guard lock(mutex_);
  return fence_reason_ && (fence_reason_->code == Errc::request_timeout || fence_reason_->code == Errc::corrupt);
}

/// Abandoned calls hold the lock until the drive responds.
bool LocalDrive::may_be_reopened() const { return may_recover() && lock_.use_count() == 1; }

void LocalDrive::fence(Error reason) {
  const std::lock_guard lock(mutex_);
  fence_locked(reason);
}

void LocalDrive::fence_locked(const Error& reason) {
  if (fence_reason_) {
    // The first report may not have had the real cause.
    if (fence_reason_->code == Errc::drive_out && reason.code == Errc::request_timeout) fence_reason_ = reason;
    return;
  }
  fence_reason_ = reason;
  fenced_.store(true, std::memory_order_release);
  room_.notify_all();
  flushed_.notify_all();
  log::error("{}: {} is fenced: {}", directory_, spelled(identity_.index), reason.detail);
  if (!options_.on_fenced) return;
  // Not under our mutex.
  boost::asio::post(home_, [self = shared_from_this(), reason] { self->options_.on_fenced(self->index(), reason); });
}

bool LocalDrive::report_damage(const DamagedRecord& record, const Error& reason) {
  log::warn("{}: damaged record: extent {} stripe {} shard {}: {}", directory_, to_string(record.key.extent),
            record.key.stripe, record.key.shard, reason.detail);
  {
    const std::lock_guard lock(mutex_);
    ++stats_.damaged_records;
  }
  return !options_.on_damaged || options_.on_damaged(record);
}

Task<> LocalDrive::stop() {
  {
    const std::lock_guard lock(mutex_);
    if (stopping_.exchange(true)) co_return Unit{};
    room_.notify_all();
  }
  for (;;) {
    std::unique_lock lock(mutex_);
    if (operations_ == 0) break;
    co_await stopped_.wait(lock);
  }
  const auto caller = co_await boost::asio::this_coro::executor;
  co_await boost::asio::post(boost::asio::bind_executor(home_, boost::asio::use_awaitable));
  grace_timer_.cancel();
  scrub_timer_.cancel();
  space_timer_.cancel();
  co_await gate_.close();
  co_await boost::asio::post(boost::asio::bind_executor(caller, boost::asio::use_awaitable));
  Result<> outcome;
  if (!fenced()) outcome = co_await write_clean_end();
  std::function<Result<>()> close = [index = std::move(index_), lock = std::move(lock_)]() mutable -> Result<> {
    index.reset();
    lock.reset();
    return {};
  };
  // A failed drive may hang, and must not delay the stop. It stays locked until it responds.
  const Result<> closed = co_await calls_->run(std::move(close), fenced() ? kFailedClosePatience : kDrivePatience);
  co_return closed ? outcome : closed;
}

Task<> LocalDrive::write_clean_end() {
  CO_TRY(co_await flush_now());
  // A clean drive is not scanned at its next start: nothing may be missing in the index.
  CO_TRY(co_await settle());
  CO_TRY_LET(const AsyncTurn::Pass turn, co_await take_index_turn());
  IndexBatch batch;
  {
    const std::lock_guard lock(mutex_);
    const auto put = [this, &batch](const std::shared_ptr<OpenSegment>& segment) {
      if (!segment || segment->records() == 0) return;
      SegmentRow& row = segments_.at(segment->id()).row;
      row.mark_bytes = segment->mark_bytes();
      batch.put(segment->id(), row);
    };
    put(clients_.current);
    put(rewriting_.current);
    for (const auto& segment : closing_) put(segment);
  }
  CO_TRY(co_await write_index(std::move(batch)));
  CO_TRY(co_await flush_index());
  co_return co_await disk_->replace_small(directory_ + "/" + kCleanFile,
                                          make_clean_file(identity_.drive, DriveEnd::clean));
}

void LocalDrive::operation_ended() {
  if (operations_.fetch_sub(1) != 1 || !stopping_) return;
  const std::lock_guard lock(mutex_);
  stopped_.notify_all();
}

void LocalDrive::run_in_background(Task<> (LocalDrive::*work)()) {
  boost::asio::post(home_, [self = shared_from_this(), work] {
    // A closed gate means that the drive is stopping, which also notifies any waiters.
    if (!self->gate_.enter()) return;
    boost::asio::co_spawn(self->home_, background(self, Gate::Pass(self->gate_), work), boost::asio::detached);
  });
}

boost::asio::awaitable<void> LocalDrive::background(std::shared_ptr<LocalDrive> drive, Gate::Pass /*pass*/,
                                                    Task<> (LocalDrive::*work)()) {
  drive->report(co_await (drive.get()->*work)());
}

void LocalDrive::report(const Result<>& outcome) const {
  if (!outcome) log::debug("{}: {}", directory_, outcome.error().detail);
}

}  // namespace firn::volume
