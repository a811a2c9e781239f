#include "row_expiry.h"

#include <cstring>
#include <functional>
#include <iterator>
#include <optional>
#include <string>
#include <utility>
#include <variant>
#include <vector>

#include "firn/base/invariant.h"
#include "firn/iceberg/json_shape.h"
#include "firn/iceberg/table_files.h"
#include "rows.h"
#include "snapshots.h"

namespace firn::iceberg::system {
namespace {

template <class Integer>
std::optional<Integer> decode_bound(const std::string* bound) {
  Integer value = 0;
  if (bound == nullptr || bound->size() != sizeof value) return std::nullopt;
  std::memcpy(&value, bound->data(), sizeof value);
  return value;
}

bool may_have_rows_before(const ManifestFile& manifest, UnixMs cutoff) {
  if (!manifest.partitions || manifest.partitions->empty() || !manifest.partitions->front().lower_bound) return true;
  const auto day = decode_bound<std::int32_t>(&*manifest.partitions->front().lower_bound);
  return !day || *day * kMillisecondsPerDay < cutoff;
}

bool ends_before(const DataFile& file, std::int32_t time_column, UnixMs cutoff) {
  if (const auto newest_us = decode_bound<std::int64_t>(find_statistic(file.upper_bounds, time_column))) {
    return *newest_us / 1000 < cutoff;
  }
  const auto* const day = file.partition.empty() ? nullptr : std::get_if<std::int64_t>(&file.partition.front());
  return day != nullptr && (*day + 1) * kMillisecondsPerDay <= cutoff;
}

bool begins_after(const DataFile& file, std::int32_t time_column, UnixMs cutoff) {
  const auto oldest_us = decode_bound<std::int64_t>(find_statistic(file.lower_bounds, time_column));
  return oldest_us && *oldest_us / 1000 > cutoff;
}

Task<> keep_live_entries(std::vector<ManifestEntry>& live, std::vector<ManifestEntry> batch) {
  std::copy_if(std::make_move_iterator(batch.begin()), std::make_move_iterator(batch.end()), std::back_inserter(live),
               [](const ManifestEntry& entry) { return entry.live(); });
  co_return Unit{};
}

}  // namespace

Task<> remove_old_files(const TableJob& job, const TableMetadata& table, UnixMs cutoff,
                        metadata::Encryption encryption) {
  const auto time_column = static_cast<std::int32_t>(number(day_partition_field(table), "source-id"));
  NewSnapshot snapshot{.id = random_snapshot_id(), .time_ms = job.clock.now_unix_ms()};
  CO_TRY_LET(snapshot.manifests, co_await live_manifests(job, table));
  std::vector<std::string> written;
  for (ManifestFile& manifest : snapshot.manifests) {
    if (!may_have_rows_before(manifest, cutoff)) continue;
    std::vector<ManifestEntry> entries;
    const std::function<Task<>(std::vector<ManifestEntry>)> keep =
        std::bind_front(keep_live_entries, std::ref(entries));
    CO_TRY(co_await read_manifest(job, manifest, Projection::all, keep));
    const std::size_t removed_before = snapshot.removed.size();
    for (ManifestEntry& entry : entries) {
      entry.status = ends_before(entry.file, time_column, cutoff) ? EntryStatus::deleted : EntryStatus::existing;
      if (entry.live()) continue;
      CO_TRY(FIRN_INVARIANT(!begins_after(entry.file, time_column, cutoff)));
      entry.snapshot_id = snapshot.id;
      snapshot.removed.push_back({.record_count = entry.file.record_count, .size_bytes = entry.file.size_bytes});
    }
    if (snapshot.removed.size() == removed_before) continue;
    CO_TRY_LET(manifest, co_await write_manifest(job, table, snapshot.id, entries, encryption));
    written.push_back(manifest.path);
  }
  if (snapshot.removed.empty()) co_return Unit{};
  const Result<TableVersion> committed = co_await commit_snapshot(job, table, snapshot, encryption);
  if (committed) co_return Unit{};
  if (committed.code() != Errc::ambiguous) CO_TRY(co_await discard_files(job, std::move(written)));
  co_return committed.error();
}

}  // namespace firn::iceberg::system
