// LocalDrive: finding, listing, forgetting.

#include <algorithm>
#include <boost/asio/as_tuple.hpp>
#include <span>

#include "firn/base/log.h"
#include "firn/base/sleep.h"
#include "firn/base/spelled.h"
#include "server/local_drive.h"

namespace firn::volume {
namespace {

/// Limits the bytes appended since the last index flush, which crash recovery must scan. With the pause below, that is
/// at most 64 MiB or one second of writes, whichever is more.
constexpr std::uint64_t kUnindexedBytesMax = 64ULL << 20;
constexpr std::chrono::seconds kIndexFlushPause{1};

/// Between attempts to write a small file while the process has no descriptor left.
constexpr std::chrono::milliseconds kDescriptorPause{50};
/// Between attempts while the drive has no space.
constexpr std::chrono::seconds kSpacePause{1};
/// Enough for the epochs file and the file system's overhead.
constexpr std::size_t kReserveFileBytes = 64U << 10;

/// Rows handed over at once; more would hold one of the drive's threads for long.
constexpr std::size_t kListMax = 10'000;
/// Extents whose records are looked up by one call: some seconds on the slowest disk, and their rows stay in memory.
constexpr std::size_t kRemovedAtOnce = 100;

/// Runs an index query that may block on the drive.
template <class T>
Task<T> ask(DriveCalls& calls, std::shared_ptr<Index> index, std::function<Result<T>(Index&)> question) {
  std::function<Result<T>()> work = [index = std::move(index), question = std::move(question)] {
    return question(*index);
  };
  return calls.run(std::move(work));
}

/// Returns at least one batch, each small enough for one lookup call.
template <class T>
std::vector<std::vector<T>> in_batches(const std::vector<T>& all) {
  std::vector<std::vector<T>> batches;
  auto rest = std::span(all);
  do {
    const auto batch = rest.first(std::min(rest.size(), kRemovedAtOnce));
    batches.emplace_back(batch.begin(), batch.end());
    rest = rest.subspan(batch.size());
  } while (!rest.empty());
  return batches;
}

RecordInfo info_of(const RecordKey& key, const RecordRow& row) {
  return {.key = key,
          .set = row.set,
          .set_epoch = row.set_epoch,
          .stored_bytes = row.stored_bytes,
          .extent_bytes = row.extent_bytes};
}

}  // namespace

std::optional<RecordRow> LocalDrive::find_pending(const RecordKey& key) {
  const std::lock_guard lock(mutex_);
  const auto found = pending_.find(key);
  if (found == pending_.end()) return std::nullopt;
  return found->second;
}

Task<RecordRow> LocalDrive::find(RecordKey key) {
  // A record is in the index before it leaves the pending ones, so this order misses none.
  if (auto pending = find_pending(key)) co_return *pending;
  if (auto cached = index_->find_cached(key)) co_return std::move(*cached);
  std::function<Result<RecordRow>(Index&)> question = [key](Index& index) { return index.find_blocking(key); };
  co_return co_await ask(*calls_, index_, std::move(question));
}

Task<AsyncTurn::Pass> LocalDrive::take_index_turn() {
  AsyncTurn::Pass turn = co_await index_turn_.enter();
  {
    const std::lock_guard lock(mutex_);
    if (fence_reason_) co_return refusal();
  }
  if (owed_) CO_TRY(co_await write_owed());
  co_return std::move(turn);
}

Task<> LocalDrive::write_index(IndexBatch batch, std::vector<Written> records) {
  owed_ = std::make_shared<IndexChange>(std::move(batch), std::move(records));
  return write_owed();
}

/// A full drive is still healthy. RocksDB keeps the unflushed data, and writes it to a new file when there is space.
Task<> LocalDrive::write_owed() {
  auto written = index_->write_at_once(owed_->batch);
  Result<> outcome;
  if (!written) {
    outcome = written.error();
  } else if (!*written) {
    std::function<Result<>(Index&)> write = [owed = owed_](Index& index) { return index.write_blocking(owed->batch); };
    outcome = co_await ask(*calls_, index_, std::move(write));
  }
  const std::lock_guard lock(mutex_);
  if (!outcome) {
    index_full_ = outcome.code() == Errc::drive_full;
    index_full_ ? found_no_space() : fence_locked(outcome.error());
    co_return outcome;
  }
  for (const Written& record : owed_->records) {
    const auto pending = pending_.find(record.key);
    if (pending != pending_.end() && pending->second.same_place(record.row)) pending_.erase(pending);
  }
  owed_.reset();
  index_full_ = false;
  co_return Unit{};
}

void LocalDrive::found_no_space() {
  room_.notify_all();  // Appends are rejected from now on.
  if (std::exchange(awaiting_space_, true)) return;
  log::warn("{}: {} is full: it rejects writes until space is freed", directory_, spelled(identity_.index));
  run_in_background(&LocalDrive::await_space);
}

/// Retries the writes that found no space until they succeed. Index changes retry too, but there may be none.
Task<> LocalDrive::await_space() {
  while (!stopping_) {
    space_timer_.expires_after(kSpacePause);
    co_await space_timer_.async_wait(boost::asio::as_tuple(boost::asio::use_awaitable));
    report(co_await settle());
    {
      const AsyncTurn::Pass turn = co_await epochs_turn_.enter();
      report(co_await write_epochs());
    }
    const std::lock_guard lock(mutex_);
    if (!fence_reason_ && (index_full_ || epochs_owed_)) continue;
    awaiting_space_ = false;
    if (!fence_reason_) log::info("{}: {} has space again", directory_, spelled(identity_.index));
    wake_janitor();
    break;
  }
  co_return Unit{};
}

Task<> LocalDrive::flush_index() {
  {
    const std::lock_guard lock(mutex_);
    unindexed_bytes_ = 0;
    index_flushed_at_ = std::chrono::steady_clock::now();
  }
  std::function<Result<>(Index&)> flush = [](Index& index) { return index.flush(); };
  auto outcome = co_await ask(*calls_, index_, std::move(flush));
  if (!outcome && outcome.code() != Errc::drive_full) fence(outcome.error());
  co_return outcome;
}

void LocalDrive::flush_index_when_due() {
  const auto now = std::chrono::steady_clock::now();
  if (unindexed_bytes_ < kUnindexedBytesMax || now - index_flushed_at_ < kIndexFlushPause) return;
  unindexed_bytes_ = 0;
  index_flushed_at_ = now;
  run_in_background(&LocalDrive::flush_index);
}

Task<> LocalDrive::remove(std::vector<ExtentId> extents) {
  const Pass pass(*this);
  {
    const std::lock_guard lock(mutex_);
    if (fence_reason_ || stopping_) co_return refusal();
  }
  // A duplicate would be subtracted twice from its segments' live records, and a live segment could be recycled.
  std::sort(extents.begin(), extents.end());
  extents.erase(std::unique(extents.begin(), extents.end()), extents.end());
  for (const std::vector<ExtentId>& batch : in_batches(extents)) {
    // Appends also wait for the index turn, so warm the cache before taking it.
    CO_TRY(co_await look_up(batch));
    CO_TRY_LET(const AsyncTurn::Pass turn, co_await take_index_turn());
    {
      // Drop pending records before they reach the index: `settle` checks `pending_` first.
      const std::lock_guard lock(mutex_);
      if (!pending_.empty()) drop_pending({batch.begin(), batch.end()});
    }
    CO_TRY_LET(std::vector<Index::Row> rows, co_await look_up(batch));
    CO_TRY(co_await remove_rows(std::move(rows)));
  }
  co_return Unit{};
}

void LocalDrive::drop_pending(const std::unordered_set<ExtentId>& extents) {
  std::erase_if(pending_, [&extents](const auto& entry) { return extents.contains(entry.first.extent); });
}

Task<std::vector<Index::Row>> LocalDrive::look_up(std::vector<ExtentId> extents) {
  using Rows = std::vector<Index::Row>;
  std::function<Result<Rows>(Index&)> question = [extents = std::move(extents)](Index& index) -> Result<Rows> {
    Rows all;
    for (const ExtentId& extent : extents) {
      auto rows = index.records_of(extent);
      if (!rows) return std::move(rows).error();
      all.insert(all.end(), rows->begin(), rows->end());
    }
    return all;
  };
  co_return co_await ask(*calls_, index_, std::move(question));
}

Task<> LocalDrive::remove_left(std::vector<RecordKey> keys, SetEpoch until) {
  const Pass pass(*this);
  std::ranges::sort(keys);
  const auto repeated = std::ranges::unique(keys);
  keys.erase(repeated.begin(), repeated.end());
  for (std::vector<RecordKey>& batch : in_batches(keys)) CO_TRY(co_await remove_batch_left(std::move(batch), until));
  co_return Unit{};
}

Task<> LocalDrive::remove_batch_left(std::vector<RecordKey> keys, SetEpoch until) {
  CO_TRY_LET(const AsyncTurn::Pass turn, co_await take_index_turn());
  {
    const std::lock_guard lock(mutex_);
    if (fence_reason_ || stopping_) co_return refusal();
    for (const RecordKey& key : keys) {
      const auto found = pending_.find(key);
      if (found != pending_.end() && found->second.set_epoch <= until) pending_.erase(found);
    }
  }
  using Rows = std::vector<Index::Row>;
  std::function<Result<Rows>(Index&)> question = [keys = std::move(keys), until](Index& index) -> Result<Rows> {
    Rows old;
    for (const RecordKey& key : keys) {
      const auto row = index.find_blocking(key);
      if (!row && row.code() != Errc::not_found) return row.error();
      if (row && row->set_epoch <= until) old.push_back({key, *row});
    }
    return old;
  };
  CO_TRY_LET(Rows rows, co_await ask(*calls_, index_, std::move(question)));
  co_return co_await remove_rows(std::move(rows));
}

/// Requires the index turn.
Task<> LocalDrive::remove_rows(std::vector<Index::Row> rows) {
  if (rows.empty()) co_return Unit{};
  IndexBatch batch;
  {
    const auto now = std::chrono::steady_clock::now();
    const std::lock_guard lock(mutex_);
    std::unordered_set<SegmentId> touched;
    for (const Index::Row& found : rows) {
      batch.remove(found.key);
      if (!segments_.contains(found.row.segment)) continue;
      segments_.remove_live(found.row, now);
      touched.insert(found.row.segment);
    }
    for (const SegmentId id : touched) {
      SegmentTable::Segment& segment = segments_.at(id);
      segment.damaged = false;  // This record may have blocked the segment's rewrite.
      batch.put(id, segment.row);
    }
  }
  CO_TRY(co_await write_index(std::move(batch)));
  const std::lock_guard lock(mutex_);
  wake_janitor();
  co_return Unit{};
}

Task<> LocalDrive::sync_index() {
  const Pass pass(*this);
  {
    const std::lock_guard lock(mutex_);
    if (fence_reason_ || stopping_) co_return refusal();
  }
  co_return co_await flush_index();
}

Task<std::vector<RecordInfo>> LocalDrive::list(RecordKey after, std::size_t limit) {
  const Pass pass(*this);
  if (stopping_) co_return error(Errc::drive_out, directory_ + " is closed");
  const std::size_t most = std::min(limit, kListMax);
  // Read the pending records first. A record is indexed before it stops being pending, so this order misses none.
  using Records = std::vector<RecordInfo>;
  std::function<Result<Records>(Index&)> question =
      [after, most, records = pending_after(after)](Index& index) mutable -> Result<Records> {
    std::size_t indexed = 0;
    auto listed = most == 0 ? Result<>() : index.each_record(after, [&](const Index::Row& found) {
      if (found.key != after && ++indexed <= most) records.try_emplace(found.key, info_of(found.key, found.row));
      return indexed < most;
    });
    if (!listed) return std::move(listed).error();
    Records page;
    for (auto it = records.begin(); it != records.end() && page.size() < most; ++it) page.push_back(it->second);
    return page;
  };
  co_return co_await ask(*calls_, index_, std::move(question));
}

Task<> LocalDrive::recovery_noted() {
  IndexBatch batch;
  batch.remove_recovered();
  CO_TRY(co_await tell_no_more(std::move(batch)));
  const std::lock_guard lock(mutex_);
  stats_.recovered_from.reset();
  co_return Unit{};
}

Task<> LocalDrive::rebuild_noted() {
  {
    const std::lock_guard lock(mutex_);
    stats_.rebuilt = false;  // A full drive reports it again at its next start.
  }
  IndexBatch batch;
  batch.remove_rebuilt();
  co_return co_await tell_no_more(std::move(batch));
}

/// Not flushed: after a crash the condition is merely reported twice.
Task<> LocalDrive::tell_no_more(IndexBatch batch) {
  const Pass pass(*this);
  CO_TRY_LET(const AsyncTurn::Pass turn, co_await take_index_turn());
  {
    const std::lock_guard lock(mutex_);
    if (fence_reason_ || stopping_) co_return refusal();
  }
  co_return co_await write_index(std::move(batch));
}

std::map<RecordKey, RecordInfo> LocalDrive::pending_after(const RecordKey& after) const {
  std::map<RecordKey, RecordInfo> records;
  const std::lock_guard lock(mutex_);
  for (const auto& [key, row] : pending_) {
    if (key > after) records.emplace(key, info_of(key, row));
  }
  return records;
}

/// Requires the epochs turn. A full drive uses its reserve. If that is not enough, the write waits for space.
Task<> LocalDrive::write_epochs() {
  const std::string path = directory_ + "/" + kEpochsFile;
  std::string content;
  {
    const std::lock_guard lock(mutex_);
    if (!epochs_owed_) co_return Unit{};
    if (fence_reason_) co_return refusal();
    content = make_epochs_file(identity_.drive, epochs_);
    epochs_owed_ = false;  // Others may be raised while this is written.
  }
  auto written = co_await disk_->replace_small(path, content);
  if (written.code() == Errc::drive_full) {
    (void)co_await disk_->remove(directory_ + "/" + kReserveFile);
    written = co_await disk_->replace_small(path, content);
  }
  while (written.code() == Errc::slow_down && !stopping_) {
    co_await async_sleep(kDescriptorPause);
    written = co_await disk_->replace_small(path, content);
  }
  if (written) run_in_background(&LocalDrive::keep_reserve);
  const std::lock_guard lock(mutex_);
  epochs_owed_ |= !written;
  if (written.code() == Errc::drive_full) {
    found_no_space();
  } else if (!written && written.code() != Errc::slow_down) {
    fence_locked(written.error());
  }
  co_return written;
}

Task<> LocalDrive::keep_reserve() {
  const AsyncTurn::Pass turn = co_await epochs_turn_.enter();
  const std::string path = directory_ + "/" + kReserveFile;
  const auto held = co_await disk_->read_small(path);
  if (held || fenced()) co_return Unit{};
  const auto taken = co_await disk_->replace_small(path, std::string(kReserveFileBytes, '\0'));
  // Retried with the next epoch. Remove the partial file, or it would use up the remaining space.
  if (taken.code() == Errc::drive_full) co_return co_await disk_->remove(path + ".tmp");
  co_return taken;
}

Task<> LocalDrive::probe() {
  const Pass pass(*this);
  const CallCounter::Call call(syncs_);
  const AsyncTurn::Pass turn = co_await epochs_turn_.enter();
  std::string content;
  {
    const std::lock_guard lock(mutex_);
    if (fence_reason_ || stopping_) co_return refusal();
    content = make_epochs_file(identity_.drive, epochs_);
  }
  co_return co_await disk_->replace_small(directory_ + "/" + kEpochsFile, content);
}

/// Errc::drive_full: older epochs are rejected from now on, but that is not durable until there is space.
Task<> LocalDrive::raise_epoch(SetId set, SetEpoch epoch) {
  const Pass pass(*this);
  {
    const std::lock_guard lock(mutex_);
    if (fence_reason_ || stopping_) co_return refusal();
    SetEpoch& known = epochs_[set];
    // Reject older epochs from now on, even if the file cannot be written. They never become valid again.
    epochs_owed_ |= epoch > known;
    known = std::max(known, epoch);
  }
  const AsyncTurn::Pass turn = co_await epochs_turn_.enter();
  {
    const std::lock_guard lock(mutex_);
    if (fence_reason_) co_return refusal();
    if (!epochs_owed_) co_return Unit{};  // An earlier caller has already written and flushed this epoch.
  }
  CO_TRY(co_await write_epochs());
  // Indexes all appends admitted so far, so that the next listing includes every record of older epochs.
  co_return co_await flush_now();
}

}  // namespace firn::volume
