#include "server/drive/core.h"

#include <boost/asio/co_spawn.hpp>
#include <boost/asio/detached.hpp>

#include "firn/base/log.h"
#include "firn/base/spelled.h"

namespace firn::volume {

DriveCore::DriveCore(DriveOwner& drive, DriveParts& parts)
    : owner(drive),
      calls(std::move(parts.calls)),
      disk(std::move(parts.disk)),
      directory(std::move(parts.directory)),
      identity(parts.identity),
      options(std::move(parts.options)),
      home(parts.runtime.io(identity.index.value % parts.runtime.io_threads())),
      gate(home.get_executor()),
      allocator(disk, {.directory = directory,
                       .segment_bytes = identity.segment_bytes,
                       .reserve_bytes = options.reserve_bytes,
                       .device = parts.device}),
      segments(std::move(parts.segments)),
      lanes(std::move(parts.open_segments)),
      stats(parts.stats) {}

void DriveCore::fence(const Error& reason) {
  const std::lock_guard lock(mutex);
  fence_locked(reason);
}

void DriveCore::fence_locked(const Error& reason) {
  if (fence_reason) {
    // The first report may not have had the real cause.
    if (fence_reason->code == Errc::drive_out && reason.code == Errc::request_timeout) fence_reason = reason;
    return;
  }
  fence_reason = reason;
  fenced_.store(true, std::memory_order_release);
  room.notify_all();
  flushed.notify_all();
  log::error("{}: {} is fenced: {}", directory, spelled(identity.index), reason.detail);
  if (!options.on_fenced) return;
  // Not under our mutex.
  boost::asio::post(home, [this, drive = owner.keep_alive(), reason] { options.on_fenced(identity.index, reason); });
}

Error DriveCore::refusal() const {
  if (fence_reason) return error(Errc::drive_out, directory + " is fenced: " + fence_reason->detail);
  return error(Errc::drive_out, directory + " is closed");
}

void DriveCore::operation_ended() {
  if (operations_.fetch_sub(1) != 1 || !stopping) return;
  const std::lock_guard lock(mutex);
  stopped_.notify_all();
}

void DriveCore::report(const Result<>& outcome) const {
  if (!outcome) log::debug("{}: {}", directory, outcome.error().detail);
}

bool DriveCore::report_damage(const DamagedRecord& record, const Error& reason) {
  log::warn("{}: damaged record: extent {} stripe {} shard {}: {}", directory, to_string(record.key.extent),
            record.key.stripe, record.key.shard, reason.detail);
  {
    const std::lock_guard lock(mutex);
    ++stats.damaged_records;
  }
  return !options.on_damaged || options.on_damaged(record);
}

Task<std::shared_ptr<DiskFile>> DriveCore::segment_file(SegmentId id) {
  {
    const std::lock_guard lock(mutex);
    if (!segments.contains(id))
      co_return error(Errc::corrupt, segment_path(id) + " is in the index, but not on the drive");
    if (auto file = segments.file(id)) co_return file;
  }
  CO_TRY_LET(auto opened, co_await disk->open(segment_path(id), Disk::Open::existing));
  const std::lock_guard lock(mutex);
  segments.keep_file(id, opened, options.open_segments_max);
  co_return opened;
}

boost::asio::awaitable<bool> DriveCore::stop_calls() {
  {
    const std::lock_guard lock(mutex);
    if (stopping.exchange(true)) co_return false;
    room.notify_all();
  }
  for (;;) {
    std::unique_lock lock(mutex);
    if (operations_ == 0) co_return true;
    co_await stopped_.wait(lock);
  }
}

void DriveCore::run_in_background(std::function<Task<>()> work) {
  boost::asio::post(home, [this, drive = owner.keep_alive(), work = std::move(work)] {
    // A closed gate means that the drive is stopping, which also notifies any waiters.
    if (!gate.enter()) return;
    boost::asio::co_spawn(home, background(drive, Gate::Pass(gate), work), boost::asio::detached);
  });
}

boost::asio::awaitable<void> DriveCore::background(std::shared_ptr<void> /*drive*/, Gate::Pass /*pass*/,
                                                   std::function<Task<>()> work) const {
  report(co_await work());
}

}  // namespace firn::volume
