#include "server/drive/record_index.h"

#include <algorithm>
#include <unordered_set>

namespace firn::volume {
namespace {

/// Limits the bytes appended since the last index flush, which crash recovery must scan. With the pause below, that is
/// at most 64 MiB or one second of writes, whichever is more.
constexpr std::uint64_t kUnindexedBytesMax = 64ULL << 20;
constexpr std::chrono::seconds kIndexFlushPause{1};

/// Rows handed over at once; more would hold one of the drive's threads for long.
constexpr std::size_t kListMax = 10'000;

RecordInfo info_of(const RecordKey& key, const RecordRow& row) {
  return {.key = key,
          .set = row.set,
          .set_epoch = row.set_epoch,
          .stored_bytes = row.stored_bytes,
          .extent_bytes = row.extent_bytes};
}

}  // namespace

std::optional<RecordRow> RecordIndex::find_pending(const RecordKey& key) {
  const std::lock_guard lock(core_.mutex);
  const auto found = pending_.find(key);
  if (found == pending_.end()) return std::nullopt;
  return found->second;
}

Task<RecordRow> RecordIndex::find(RecordKey key) {
  // A record is in the index before it leaves the pending ones, so this order misses none.
  if (auto pending = find_pending(key)) co_return *pending;
  if (auto cached = index_->find_cached(key)) co_return std::move(*cached);
  std::function<Result<RecordRow>(Index&)> question = [key](Index& index) { return index.find_blocking(key); };
  co_return co_await ask(std::move(question));
}

std::map<RecordKey, RecordInfo> RecordIndex::pending_after(const RecordKey& after) const {
  std::map<RecordKey, RecordInfo> records;
  const std::lock_guard lock(core_.mutex);
  for (const auto& [key, row] : pending_) {
    if (key > after) records.emplace(key, info_of(key, row));
  }
  return records;
}

Task<std::vector<RecordInfo>> RecordIndex::list(RecordKey after, std::size_t limit) {
  const DriveCore::Pass pass(core_);
  if (core_.stopping) co_return error(Errc::drive_out, core_.directory + " is closed");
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
  co_return co_await ask(std::move(question));
}

Task<AsyncTurn::Pass> RecordIndex::take_turn() {
  AsyncTurn::Pass turn = co_await turn_.enter();
  {
    const std::lock_guard lock(core_.mutex);
    if (core_.fence_reason) co_return core_.refusal();
  }
  if (owed_) CO_TRY(co_await write_owed());
  co_return std::move(turn);
}

Task<> RecordIndex::write(IndexBatch batch, std::vector<Index::Row> indexed) {
  owed_ = std::make_shared<Change>(std::move(batch), std::move(indexed));
  return write_owed();
}

/// A full drive is still healthy. RocksDB keeps the unflushed data, and writes it to a new file when there is space.
Task<> RecordIndex::write_owed() {
  auto written = index_->write_at_once(owed_->batch);
  Result<> outcome;
  if (!written) {
    outcome = written.error();
  } else if (!*written) {
    std::function<Result<>(Index&)> write = [owed = owed_](Index& index) { return index.write_blocking(owed->batch); };
    outcome = co_await ask(std::move(write));
  }
  const std::lock_guard lock(core_.mutex);
  if (!outcome) {
    is_full_ = outcome.code() == Errc::drive_full;
    is_full_ ? core_.owner.found_no_space() : core_.fence_locked(outcome.error());
    co_return outcome;
  }
  for (const Index::Row& record : owed_->records) {
    const auto pending = pending_.find(record.key);
    if (pending != pending_.end() && pending->second.same_place(record.row)) pending_.erase(pending);
  }
  owed_.reset();
  is_full_ = false;
  co_return Unit{};
}

Task<> RecordIndex::flush() {
  {
    const std::lock_guard lock(core_.mutex);
    unindexed_bytes_ = 0;
    flushed_at_ = std::chrono::steady_clock::now();
  }
  std::function<Result<>(Index&)> flush = [](Index& index) { return index.flush(); };
  auto outcome = co_await ask(std::move(flush));
  if (!outcome && outcome.code() != Errc::drive_full) core_.fence(outcome.error());
  co_return outcome;
}

void RecordIndex::flush_when_due() {
  const auto now = std::chrono::steady_clock::now();
  if (unindexed_bytes_ < kUnindexedBytesMax || now - flushed_at_ < kIndexFlushPause) return;
  unindexed_bytes_ = 0;
  flushed_at_ = now;
  core_.run_in_background([this] { return flush(); });
}

bool RecordIndex::is_pending(const RecordKey& key, const RecordRow& row) const {
  const auto found = pending_.find(key);
  return found != pending_.end() && found->second.same_place(row);
}

void RecordIndex::drop_pending(const std::vector<ExtentId>& extents) {
  if (pending_.empty()) return;
  const std::unordered_set<ExtentId> dropped(extents.begin(), extents.end());
  std::erase_if(pending_, [&dropped](const auto& entry) { return dropped.contains(entry.first.extent); });
}

void RecordIndex::drop_pending(const RecordKey& key, SetEpoch until) {
  const auto found = pending_.find(key);
  if (found != pending_.end() && found->second.set_epoch <= until) pending_.erase(found);
}

std::uint64_t RecordIndex::pending_bytes() const {
  std::uint64_t bytes = 0;
  for (const auto& [key, row] : pending_) bytes += row.record_bytes();
  return bytes;
}

}  // namespace firn::volume
