#include "store/reclaim.h"

#include <rocksdb/metadata.h>
#include <rocksdb/table_properties.h>

#include <algorithm>
#include <string>
#include <vector>

#include "firn/base/try.h"

namespace firn::metadata {
namespace {

/// With less room, not even a manifest or an options file is sure to fit.
constexpr std::uint64_t kReclaimRoomBytesMin = 512 << 10;
constexpr std::uint64_t kReclaimedRowsMin = 32;
/// The caller has other duties, so a step that can wait reads and writes at most this much.
constexpr std::uint64_t kReclaimStepBytesMax = 512 << 20;

bool is_worth_reclaiming(std::uint64_t dead, std::uint64_t live, const ReclaimOptions& options) {
  return dead >= kReclaimedRowsMin && dead * (options.urgent ? 256 : 8) >= live;
}

/// The table files of one family. Blob files do not count.
struct TableTotals {
  std::uint64_t bytes = 0, deletions = 0, live_rows = 0;
  std::uint64_t room_needed = 0;  ///< For a compaction of all of them.

  bool fit(const ReclaimOptions& options) const {
    return room_needed <= options.room_bytes / 4 * 3 && (options.urgent || bytes <= kReclaimStepBytesMax);
  }
};

Result<TableTotals> sum_tables(RocksStore& store, Family family) {
  rocksdb::TablePropertiesCollection tables;
  const rocksdb::Status status = store.db().GetPropertiesOfAllTables(store.handle(family), &tables);
  if (!status.ok()) return rocks_error(status, "table properties");
  TableTotals totals;
  std::uint64_t rows = 0;
  for (const auto& [name, table] : tables) {
    totals.bytes += table->data_size + table->index_size + table->filter_size;
    totals.deletions += table->num_deletions;
    rows += table->num_entries - table->num_deletions;
  }
  totals.live_rows = rows - std::min(rows, totals.deletions);
  const std::uint64_t output = rows == 0 ? 0 : (totals.bytes / rows + 1) * totals.live_rows;
  // RocksDB divides the work into compactions of this size.
  totals.room_needed = std::min(output, store.db().GetOptions(store.handle(family)).max_compaction_bytes);
  return totals;
}

/// Oldest first.
std::vector<rocksdb::BlobMetaData> list_blob_files(RocksStore& store) {
  rocksdb::ColumnFamilyMetaData family;
  store.db().GetColumnFamilyMetaData(store.handle(Family::inline_bodies), &family);
  return std::move(family.blob_files);
}

/// How many of the oldest files can be rewritten within `bytes`. RocksDB collects blob files only in that order.
std::size_t count_rewritable(const std::vector<rocksdb::BlobMetaData>& files, std::uint64_t bytes) {
  std::size_t count = 0;
  for (std::uint64_t live = 0; count < files.size(); ++count) {
    live += files[count].total_blob_bytes - files[count].garbage_blob_bytes;
    if (live > bytes) break;
  }
  return count;
}

/// Also rewrites the oldest `blob_share` of the blob files. Those without a live body are dropped in any case.
Result<> compact_family(RocksStore& store, Family family, double blob_share, const ReclaimOptions& options) {
  using Policy = rocksdb::BlobGarbageCollectionPolicy;
  rocksdb::CompactRangeOptions range;
  range.exclusive_manual_compaction = true;
  range.allow_write_stall = true;
  range.bottommost_level_compaction = rocksdb::BottommostLevelCompaction::kForceOptimized;
  range.blob_garbage_collection_policy = blob_share > 0 ? Policy::kForce : Policy::kDisable;
  range.blob_garbage_collection_age_cutoff = blob_share;
  range.canceled = options.cancelled;
  return store.compact(family, range);
}

Result<> collect_blob_garbage(RocksStore& store, const ReclaimOptions& options) {
  const std::vector<rocksdb::BlobMetaData> files = list_blob_files(store);
  std::uint64_t dead = 0, all = 0;
  for (const rocksdb::BlobMetaData& file : files) {
    dead += file.garbage_blob_count;
    all += file.total_blob_count;
  }
  if (!is_worth_reclaiming(dead, all - dead, options)) return {};
  TRY_LET(const TableTotals tables, sum_tables(store, Family::inline_bodies));
  if (!tables.fit(options)) return {};
  const std::uint64_t left = options.room_bytes - tables.room_needed;
  std::size_t count = count_rewritable(files, std::min(left / 2, kReclaimStepBytesMax));
  if (count == 0) count = std::min<std::size_t>(count_rewritable(files, left / 8 * 7), 1);
  if (count == 0) return {};
  const double share = (static_cast<double>(count) + 0.5) / static_cast<double>(files.size());
  return compact_family(store, Family::inline_bodies, std::min(share, 1.0), options);
}

}  // namespace

Result<> fit_background_jobs(RocksStore& store, bool has_room) {
  const int jobs = has_room ? store.options().background_jobs : RocksStore::Options().background_jobs;
  const int compactions = jobs - 1;  // One job is for flushes.
  if (store.db().GetDBOptions().max_background_compactions == compactions) return {};
  const rocksdb::Status status = store.db().SetDBOptions(
      {{"max_background_compactions", std::to_string(compactions)}, {"max_subcompactions", std::to_string(jobs / 2)}});
  return status.ok() ? Result<>() : rocks_error(status, "background jobs");
}

Result<> fit_blob_collection(RocksStore& store, std::uint64_t room_bytes) {
  if (room_bytes < kReclaimRoomBytesMin) return {};
  const std::vector<rocksdb::BlobMetaData> files = list_blob_files(store);
  const std::size_t rewritable = count_rewritable(files, room_bytes / 2);
  // Few values, because each change writes a file. The next flush may add a blob file.
  double share = kBlobCollectionShare;
  while (rewritable < files.size() && share * static_cast<double>(files.size() + 1) > static_cast<double>(rewritable)) {
    share = share > 1.0 / 64 ? share / 2 : 0;
  }
  rocksdb::ColumnFamilyHandle* family = store.handle(Family::inline_bodies);
  if (store.db().GetOptions(family).blob_garbage_collection_age_cutoff == share) return {};
  const rocksdb::Status status =
      store.db().SetOptions(family, {{"blob_garbage_collection_age_cutoff", std::to_string(share)}});
  return status.ok() ? Result<>() : rocks_error(status, "set options");
}

Result<> flush_deletions(RocksStore& store, const ReclaimOptions& options) {
  using Properties = rocksdb::DB::Properties;
  if (options.room_bytes < kReclaimRoomBytesMin) return {};
  for (const Family family : {Family::inline_bodies, Family::current, Family::uploads}) {
    std::uint64_t deletions = 0, rows = 0;
    if (store.db().GetIntProperty(store.handle(family), Properties::kNumDeletesActiveMemTable, &deletions) &&
        store.db().GetIntProperty(store.handle(family), Properties::kEstimateNumKeys, &rows) &&
        is_worth_reclaiming(deletions, rows, options)) {
      return store.begin_flush();
    }
  }
  return {};
}

Result<> compact_deletions(RocksStore& store, const ReclaimOptions& options) {
  if (options.room_bytes < kReclaimRoomBytesMin) return {};
  // The bodies come first: they free the most.
  for (const Family family : {Family::inline_bodies, Family::current, Family::uploads, Family::extents}) {
    TRY_LET(const TableTotals tables, sum_tables(store, family));
    if (is_worth_reclaiming(tables.deletions, tables.live_rows, options) && tables.fit(options)) {
      TRY(compact_family(store, family, 0, options));
    }
    if (family == Family::inline_bodies) TRY(collect_blob_garbage(store, options));
  }
  return {};
}

}  // namespace firn::metadata
