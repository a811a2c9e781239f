#include "server/drive/remover.h"

#include <algorithm>
#include <span>
#include <unordered_set>

namespace firn::volume {
namespace {

/// Extents whose records are looked up by one call: some seconds on the slowest disk, and their rows stay in memory.
constexpr std::size_t kRemovedAtOnce = 100;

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

}  // namespace

Task<> RecordRemover::remove(std::vector<ExtentId> extents) {
  const DriveCore::Pass pass(core_);
  {
    const std::lock_guard lock(core_.mutex);
    if (core_.is_closed()) co_return core_.refusal();
  }
  // A duplicate would be subtracted twice from its segments' live records, and a live segment could be recycled.
  std::sort(extents.begin(), extents.end());
  extents.erase(std::unique(extents.begin(), extents.end()), extents.end());
  for (const std::vector<ExtentId>& batch : in_batches(extents)) {
    // Appends also wait for the index turn, so warm the cache before taking it.
    CO_TRY(co_await look_up(batch));
    CO_TRY_LET(const AsyncTurn::Pass turn, co_await index_.take_turn());
    {
      // Drop pending records before they reach the index: the flusher indexes only those that are still pending.
      const std::lock_guard lock(core_.mutex);
      index_.drop_pending(batch);
    }
    CO_TRY_LET(std::vector<Index::Row> rows, co_await look_up(batch));
    CO_TRY(co_await remove_rows(std::move(rows)));
  }
  co_return Unit{};
}

Task<std::vector<Index::Row>> RecordRemover::look_up(std::vector<ExtentId> extents) {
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
  co_return co_await index_.ask(std::move(question));
}

Task<> RecordRemover::remove_left(std::vector<RecordKey> keys, SetEpoch until) {
  const DriveCore::Pass pass(core_);
  std::ranges::sort(keys);
  const auto repeated = std::ranges::unique(keys);
  keys.erase(repeated.begin(), repeated.end());
  for (std::vector<RecordKey>& batch : in_batches(keys)) CO_TRY(co_await remove_batch_left(std::move(batch), until));
  co_return Unit{};
}

Task<> RecordRemover::remove_batch_left(std::vector<RecordKey> keys, SetEpoch until) {
  CO_TRY_LET(const AsyncTurn::Pass turn, co_await index_.take_turn());
  {
    const std::lock_guard lock(core_.mutex);
    if (core_.is_closed()) co_return core_.refusal();
    for (const RecordKey& key : keys) index_.drop_pending(key, until);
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
  CO_TRY_LET(Rows rows, co_await index_.ask(std::move(question)));
  co_return co_await remove_rows(std::move(rows));
}

/// Requires the index turn.
Task<> RecordRemover::remove_rows(std::vector<Index::Row> rows) {
  if (rows.empty()) co_return Unit{};
  IndexBatch batch;
  {
    const auto now = std::chrono::steady_clock::now();
    const std::lock_guard lock(core_.mutex);
    std::unordered_set<SegmentId> touched;
    for (const Index::Row& found : rows) {
      batch.remove(found.key);
      if (!core_.segments.contains(found.row.segment)) continue;
      core_.segments.remove_live(found.row, now);
      touched.insert(found.row.segment);
    }
    for (const SegmentId id : touched) {
      SegmentTable::Segment& segment = core_.segments.at(id);
      segment.damaged = false;  // This record may have blocked the segment's rewrite.
      batch.put(id, segment.row);
    }
  }
  CO_TRY(co_await index_.write(std::move(batch)));
  const std::lock_guard lock(core_.mutex);
  core_.owner.wake_janitor();
  co_return Unit{};
}

}  // namespace firn::volume
