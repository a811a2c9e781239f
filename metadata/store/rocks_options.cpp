#include "store/rocks_options.h"

#include <rocksdb/cache.h>
#include <rocksdb/file_checksum.h>
#include <rocksdb/filter_policy.h>
#include <rocksdb/slice_transform.h>
#include <rocksdb/table.h>
#include <rocksdb/utilities/table_properties_collectors.h>
#include <rocksdb/version.h>

#include <algorithm>
#include <bit>

#include "firn/base/log.h"
#include "firn/hash/checksum.h"
#include "rows/bytes.h"

namespace firn::metadata {
namespace {

static_assert(ROCKSDB_MAJOR * 100 + ROCKSDB_MINOR >= 708 && ROCKSDB_MAJOR <= 10,
              "Firn supports RocksDB 7.8 to 10.x (docs/internals/rocksdb.md)");
static_assert(ROCKSDB_MAJOR != 8 || ROCKSDB_MINOR < 1 || ROCKSDB_MINOR > 6,
              "RocksDB 8.1 to 8.6 loses rows when a compaction meets a read error (docs/internals/rocksdb.md)");

constexpr int kOpenFilesMax = 512;
constexpr std::size_t kManifestBytesMax = 16 << 20;
constexpr std::size_t kCompactionReadBytes = 1 << 20;
constexpr std::size_t kTableBytes = 32 << 20;
constexpr std::size_t kBlockBytes = 8 << 10;
constexpr double kBloomBitsPerKey = 10;
/// Ten bits for each of 400,000 rows, or less in a small memtable.
constexpr std::size_t kMemtableFilterBytes = 512 << 10, kMemtableFilterShare = 128;
/// Bodies below it are as well off in the tables: a blob costs a second read and an entry of its own.
constexpr std::size_t kBlobBytesMin = 1 << 10;
constexpr std::size_t kBlobFileBytes = 64 << 20;
/// A blob file whose garbage passes this share is rewritten, oldest half first.
constexpr double kBlobGarbageMax = 0.5;
/// A table with this many tombstones in a window of rows is compacted soon, so that scans need not step over them.
constexpr std::size_t kRemovalWindow = 4'096;
constexpr std::size_t kRemovalTrigger = 1'024;
/// A table of inline bodies with this share of removals is compacted soon, so that packing frees their space.
/// Overwrites reach only half.
constexpr double kBodyRemovalShare = 0.9;
/// No volume that can hold a store has a smaller reserve.
constexpr std::uint64_t kScaledReserveBytesMin = 4 << 20;

/// A table's filter is one block of up to some MiB. In RocksDB's default shards of a small cache, such blocks evict
/// each other, and each lookup reads one again.
constexpr std::size_t kCacheShardBytesMin = 16 << 20, kCacheShardsMax = 64;

/// In a shared cache, bodies that are read once would evict rows.
std::size_t blob_cache_bytes(const RocksStore::Options& options) { return options.block_cache_bytes / 8; }

/// Computes each file's XXH3-64 as it is written. The manifest stores it, and the copies are verified against it.
class Xxh3Generator final : public rocksdb::FileChecksumGenerator {
 public:
  void Update(const char* data, std::size_t n) override { stream_.update(as_bytes({data, n})); }
  void Finalize() override { append_little(digest_, stream_.digest()); }
  std::string GetChecksum() const override { return digest_; }
  const char* Name() const override { return "firn.xxh3"; }

 private:
  Xxh3Stream stream_;
  std::string digest_;
};

class Xxh3GeneratorFactory final : public rocksdb::FileChecksumGenFactory {
 public:
  std::unique_ptr<rocksdb::FileChecksumGenerator> CreateFileChecksumGenerator(
      const rocksdb::FileChecksumGenContext&) override {
    return std::make_unique<Xxh3Generator>();
  }
  const char* Name() const override { return "firn.xxh3.factory"; }
};

/// Forwards only RocksDB's warnings to Firn's log. Writes no file.
class WarningLogger final : public rocksdb::Logger {
 public:
  WarningLogger() : rocksdb::Logger(rocksdb::WARN_LEVEL) {}
  using rocksdb::Logger::Logv;
  [[gnu::format(printf, 2, 0)]] void Logv(const char* format, va_list arguments) override {
    char line[1024];
    vsnprintf(line, sizeof line, format, arguments);
    // Nested deletion holds need no warning: every listing of the live files takes one.
    if (std::string_view(line).find("File Deletions") != std::string_view::npos) return;
    log::warn("metadata state: {}", line);
  }
};

}  // namespace

const char* family_name(Family family) {
  static constexpr const char* kNames[kFamilies] = {"current",  "uploads", "inline",  "extents",
                                                    "degraded", "freed",   "buckets", "default"};
  return kNames[static_cast<std::size_t>(family)];
}

std::shared_ptr<rocksdb::Cache> make_block_cache(const RocksStore::Options& options) {
  const std::size_t bytes = options.block_cache_bytes - blob_cache_bytes(options);
  const std::size_t shards = std::clamp<std::size_t>(bytes / kCacheShardBytesMin, 1, kCacheShardsMax);
  return rocksdb::NewLRUCache(bytes, std::countr_zero(std::bit_floor(shards)));
}

rocksdb::DBOptions rocks_db_options(const RocksStore::Options& options) {
  rocksdb::DBOptions db;
  db.create_if_missing = true;
  db.create_missing_column_families = true;
  db.atomic_flush = true;
  db.avoid_flush_during_shutdown = true;  // The log has the data. Callers use `flush` for a fast restart.
  db.db_write_buffer_size = options.memtable_bytes;
  db.write_dbid_to_manifest = false;  // The default until RocksDB 9.7.
  db.max_open_files = kOpenFilesMax;
  db.max_background_flushes = 1;  // RocksDB 7.8 has bugs in parallel flushes (docs/internals/rocksdb.md).
  db.max_background_compactions = 1;
  db.max_manifest_file_size = kManifestBytesMax;
  db.compaction_readahead_size = kCompactionReadBytes;
  db.file_checksum_gen_factory = std::make_shared<Xxh3GeneratorFactory>();
  db.info_log = std::make_shared<WarningLogger>();
  db.info_log_level = rocksdb::WARN_LEVEL;
  // No periodic background work.
  db.stats_dump_period_sec = 0;
  db.stats_persist_period_sec = 0;
  db.skip_stats_update_on_db_open = true;
  db.skip_checking_sst_file_sizes_on_db_open = true;
  db.avoid_unnecessary_blocking_io = true;
  // One writer, and no log to share.
  db.allow_concurrent_memtable_write = false;
  db.enable_write_thread_adaptive_yield = false;
  return db;
}

rocksdb::ColumnFamilyOptions rocks_family_options(Family family, const RocksStore::Options& options,
                                                  const std::shared_ptr<rocksdb::Cache>& cache) {
  rocksdb::BlockBasedTableOptions table;
  table.block_cache = cache;
  table.block_size = kBlockBytes;
  table.filter_policy.reset(rocksdb::NewBloomFilterPolicy(kBloomBitsPerKey));
  table.whole_key_filtering = true;
  table.cache_index_and_filter_blocks = true;  // So that the cache bounds them too.
  table.cache_index_and_filter_blocks_with_high_priority = true;
  table.pin_l0_filter_and_index_blocks_in_cache = true;
  table.format_version = 5;  // RocksDB 9 defaults to 6, which 7.8 cannot read.
  table.checksum = rocksdb::kXXH3;

  rocksdb::ColumnFamilyOptions out;
  out.write_buffer_size = options.memtable_bytes;  // The effective limit is the total over all families.
  out.max_write_buffer_number = 4;
  out.arena_block_size = 64 << 10;  // Eight families: the default would take 8 MiB when nothing is stored.
  if (family == Family::current || family == Family::extents) {
    out.memtable_whole_key_filtering = true;  // Most lookups of a write are for keys that are absent.
    out.memtable_prefix_bloom_size_ratio =
        static_cast<double>(kMemtableFilterBytes) /
        static_cast<double>(std::max(options.memtable_bytes, kMemtableFilterShare * kMemtableFilterBytes));
  }
  if (family == Family::extents || family == Family::inline_bodies || family == Family::freed) {
    // The rows of each key letter mostly arrive in order, so an insert can begin where the last one ended.
    out.memtable_insert_with_hint_prefix_extractor.reset(rocksdb::NewCappedPrefixTransform(1));
  }
  out.target_file_size_base = kTableBytes;
  out.level_compaction_dynamic_level_bytes = true;
  out.compression = family == Family::inline_bodies ? rocksdb::kNoCompression : rocksdb::kLZ4Compression;
  out.table_factory.reset(rocksdb::NewBlockBasedTableFactory(table));
  if (family == Family::current || family == Family::uploads || family == Family::extents) {
    out.table_properties_collector_factories.push_back(
        rocksdb::NewCompactOnDeletionCollectorFactory(kRemovalWindow, kRemovalTrigger));
  }
  if (family == Family::inline_bodies) {
    out.enable_blob_files = true;
    out.min_blob_size = kBlobBytesMin;
    out.blob_file_size = kBlobFileBytes;
    out.enable_blob_garbage_collection = true;
    out.blob_garbage_collection_age_cutoff = options.blob_collection_share;
    out.blob_garbage_collection_force_threshold = kBlobGarbageMax;
    out.blob_cache = rocksdb::NewLRUCache(blob_cache_bytes(options));
    out.table_properties_collector_factories.push_back(
        rocksdb::NewCompactOnDeletionCollectorFactory(0, 0, kBodyRemovalShare));
  }
  if (options.reserve_bytes >= kScaledReserveBytesMin && options.reserve_bytes < kBlobFileBytes) {
    out.blob_file_size = out.max_bytes_for_level_base = options.reserve_bytes / 4;
    out.max_compaction_bytes = options.reserve_bytes / 3;
    out.target_file_size_base = options.reserve_bytes / 32;
    out.level0_file_num_compaction_trigger = 2;
  }
  return out;
}

}  // namespace firn::metadata
