#include "server/maintenance.h"

#include <algorithm>
#include <chrono>
#include <future>

#include "files/crash_point.h"
#include "firn/base/log.h"
#include "firn/base/runtime.h"
#include "firn/base/spelled.h"
#include "firn/base/try.h"
#include "store/reclaim.h"

namespace firn::metadata {
namespace {

/// How often space is looked for while a drive is full or has little room. There is no such timer otherwise.
constexpr std::chrono::seconds kSpaceLookPeriod{1};
/// A drive has little room if it cannot take the state this many times more.
constexpr std::uint64_t kStatesOfRoom = 4;
/// A compaction that did not fit is considered again after this time.
constexpr std::chrono::seconds kReclaimRetry{10};
constexpr std::chrono::milliseconds kReplacedFilesPoll{100};

void warn(std::string_view doing, const Result<>& result) {
  if (!result) log::warn("metadata: {}: {}", doing, result.error().detail);
}

}  // namespace

Maintenance::Maintenance(Parts parts, std::uint64_t log_kept_bytes_max)
    : parts_(parts),
      log_kept_bytes_max_(log_kept_bytes_max),
      copies_({parts.set, parts.log, parts.mirror, parts.guard, parts.reserve, cancelled_}) {}

Maintenance::~Maintenance() { stop(); }

void Maintenance::start() {
  thread_ = std::thread([this] { run(); });
}

void Maintenance::stop() {
  cancelled_ = true;
  {
    const std::lock_guard lock(mutex_);
    stopping_ = true;
  }
  wake_.notify_all();
  if (thread_.joinable()) thread_.join();
}

void Maintenance::note(bool& flag) {
  {
    const std::lock_guard lock(mutex_);
    flag = true;
  }
  wake_.notify_all();
}

void Maintenance::batch_applied() {
  const ReplicatedLog::Status status = parts_.log.status();
  const bool too_long = status.flush_frees_space && status.retained_bytes > log_kept_bytes_max_;
  const Reserve& reserve = parts_.reserve;
  if (status.wants_file || too_long || reserve.short_of_space() ||
      !reserve.covers(std::min(status.retained_bytes, log_kept_bytes_max_))) {
    note(log_grew_);
  }
}

void Maintenance::drive_failed(DriveIndex drive) {
  {
    const std::lock_guard lock(mutex_);
    failed_.push_back(drive);
  }
  wake_.notify_all();
}

void Maintenance::drive_returned(LogSet::Drive drive) {
  {
    const std::lock_guard lock(mutex_);
    returned_.push_back(std::move(drive));
  }
  wake_.notify_all();
}

bool Maintenance::retire_drive(DriveIndex drive) {
  {
    const std::lock_guard lock(mutex_);
    if (retired_.contains(drive)) return true;
    if (!retiring_.insert(drive).second) return false;
    members_wanted_ = true;
  }
  wake_.notify_all();
  return false;
}

void Maintenance::run() {
  name_this_thread("firn-maintain");
  if (const auto use = parts_.store.use(); parts_.store.is_open()) measure_state();
  std::unique_lock lock(mutex_);
  const auto wanted = [this] {
    return stopping_ || log_grew_ || files_changed_ || members_wanted_ || !failed_.empty() || !returned_.empty();
  };
  while (true) {
    if (little_room_ || parts_.reserve.short_of_space()) {
      wake_.wait_at_most(lock, kSpaceLookPeriod, wanted);
    } else {
      wake_.wait(lock, wanted);
    }
    if (stopping_) return;
    const bool log_grew = std::exchange(log_grew_, false);
    const bool files_changed = std::exchange(files_changed_, false);
    const bool members_wanted = std::exchange(members_wanted_, false) || !returned_.empty() || !failed_.empty();
    const std::set<DriveIndex> retiring = retiring_;
    lock.unlock();
    auto use = parts_.store.use();
    if (!parts_.store.is_open()) return;
    if (parts_.reserve.short_of_space()) {
      // Drop the log retained for other members. The persisted index may not have been read since startup.
      if (persisted_index() == 0) drop_log();
      parts_.log.drop_below(persisted_index());
      parts_.reserve.shrink_to(std::max(state_bytes_ / 2, log_kept_bytes_max_));
      parts_.reserve.refill();
    }
    serve_drives();
    if (log_grew) keep_log();
    if (files_changed) {
      drop_log();
      reserve_for_compaction();
    }
    if (members_wanted) {
      if (copies_.arrange(retiring)) this->files_changed();
      let_drives_go(retiring);
    }
    reclaim_space(files_changed);
    if (use) use.unlock();
    lock.lock();
  }
}

void Maintenance::serve_drives() {
  std::deque<DriveIndex> failed;
  std::deque<LogSet::Drive> returned;
  {
    const std::lock_guard lock(mutex_);
    failed.swap(failed_);
    returned.swap(returned_);
  }
  for (const DriveIndex drive : failed) {
    warn("cannot remove a drive from the log set",
         parts_.set.drop(drive, error(Errc::drive_out, "reported as failed")));
  }
  for (const LogSet::Drive& drive : returned) {
    copies_.reconsider(drive.index);
    Result<> back = parts_.lock_drive(drive);
    if (back) {
      back = parts_.set.returned(drive);
      if (!back) parts_.unlock_drive(drive.index);
    }
    warn("cannot readmit a drive", back);
  }
}

/// After the others were filled: the last drive that has log and state can't go. It does when another has them.
void Maintenance::let_drives_go(std::set<DriveIndex> retiring) {
  std::erase_if(retiring, [this](DriveIndex drive) {
    const Result<> gone = parts_.set.retire(drive);
    warn(spelled(drive) + " is retired but cannot leave the log set", gone);
    return !gone;
  });
  parts_.mirror.let_go();  // Also releases failed drives.
  const std::lock_guard lock(mutex_);
  for (const DriveIndex drive : retiring) retiring_.erase(drive);
  retired_.merge(retiring);
}

/// The log has grown: the next file is made, or the state flushed so that the first can go.
void Maintenance::keep_log() {
  const ReplicatedLog::Status status = parts_.log.status();
  // A flush writes at most what the log retains.
  parts_.reserve.grow_to(std::min(status.retained_bytes, log_kept_bytes_max_));
  // On a full drive the log reuses its files instead of adding one.
  const bool must_reuse = status.wants_file && parts_.reserve.short_of_space();
  if (status.flush_frees_space && (status.retained_bytes > log_kept_bytes_max_ || must_reuse)) {
    warn("flush", while_freeing_files([this] { return parts_.store.flush(); }));
    drop_log();
  }
  warn("cannot prepare a log file", parts_.log.prepare());
}

/// Truncates the log up to the flushed and verified state.
void Maintenance::drop_log() {
  const Result<std::uint64_t> persisted = parts_.store.persisted_index();
  if (!persisted) return warn("cannot read the persisted index", persisted.error());
  // Files that are listed must not go while they are read.
  if (const Result<> held = parts_.store.hold_deletions(); !held) return warn("cannot verify the state files", held);
  const Result<> read_back = parts_.guard.read_back();
  warn("cannot verify the state files", parts_.store.resume_deletions());
  if (!read_back) return warn("cannot verify the state files", read_back);
  crash_point("state read back");
  parts_.log.drop_below(*persisted);
  crash_point("log dropped");
  persisted_index_.store(*persisted, std::memory_order_release);
}

/// Deleted rows free their space only when a compaction has rewritten the files that hold them.
void Maintenance::reserve_for_compaction() {
  measure_state();
  parts_.reserve.grow_to(state_bytes_ / 2);
}

void Maintenance::measure_state() {
  const auto files = parts_.store.live_files();
  if (!files) return warn("cannot list the state files", files.error());
  state_bytes_ = 0;
  for (const RocksStore::LiveFile& file : *files) state_bytes_ += file.bytes;
}

/// The inputs of a compaction stay on the drives until this thread has read its outputs back.
void Maintenance::free_replaced_files() {
  if (!parts_.mirror.doomed().empty()) drop_log();
}

/// Runs `work` on another thread, because it may wait for the space of replaced files.
Result<> Maintenance::while_freeing_files(const std::function<Result<>()>& work) {
  std::future<Result<>> result = std::async(std::launch::async, work);
  while (result.wait_for(kReplacedFilesPoll) != std::future_status::ready) free_replaced_files();
  return result.get();
}

/// RocksDB compacts as writes arrive, and a full store gets none.
void Maintenance::reclaim_space(bool files_changed) {
  const auto now = std::chrono::steady_clock::now();
  const bool urgent = parts_.reserve.short_of_space();
  const bool due = files_changed || now >= next_reclaim_;
  if (!due && !urgent && !little_room_) return;
  if (due) next_reclaim_ = now + kReclaimRetry;
  if (urgent || little_room_) free_replaced_files();
  const ReclaimOptions options{.room_bytes = parts_.reserve.room(), .urgent = urgent, .cancelled = &cancelled_};
  little_room_ = options.room_bytes / kStatesOfRoom < state_bytes_;
  if (due) warn("cannot limit compactions", fit_blob_collection(parts_.store, options.room_bytes));
  if (due) warn("cannot set the number of compactions", fit_background_jobs(parts_.store, !urgent && !little_room_));
  if (!urgent && !little_room_) return;
  const auto compact = [this, &options] { return compact_deletions(parts_.store, options); };
  if (due) warn("cannot compact the state", while_freeing_files(compact));
  warn("flush", flush_deletions(parts_.store, options));
}

}  // namespace firn::metadata
