#pragma once

#include <memory>
#include <optional>
#include <string_view>

#include "firn/base/lru_cache.h"
#include "firn/base/mutex.h"
#include "firn/iceberg/catalog.h"
#include "shared_prefix.h"
#include "turns.h"

namespace firn::iceberg {

using SharedDocument = std::shared_ptr<const Document>;

/// Reads metadata files, and caches the newest version of recently used tables.
///
/// Threads: any io thread; `share` from any thread.
/// Memory: the cache stays within `cache_bytes`, by an estimate. Beside it stays the last document that is larger.
class Documents {
 public:
  Documents(Runtime& runtime, objects::Store& store, std::size_t cache_bytes)
      : runtime_(runtime), store_(store), cache_bytes_(cache_bytes), cache_(cache_bytes) {}

  /// Serializes the metadata. Errc::invalid_argument if it is too large to be read back.
  Result<SharedDocument> share(TableMetadata table) const;
  Result<SharedDocument> share(ViewMetadata view) const;

  /// Reads and parses a file, past the cache. Errc::no_such_key, invalid_argument.
  Task<SharedDocument> read(BucketId bucket, metadata::TableKind kind, std::string_view key, metadata::ReadToken token);
  /// The document that `row` points to. Errc::no_such_key, corrupt.
  Task<SharedDocument> current(const metadata::Bucket& warehouse, const metadata::Table& row,
                               metadata::ReadToken token);
  /// The same if it is cached, and otherwise null.
  SharedDocument find(const metadata::Table& row);
  /// The file of that document, if it is cached and this process wrote it.
  std::optional<WrittenFile> find_written(const metadata::Table& row);
  void keep(const Loaded& loaded, std::optional<WrittenFile> written = {});

 private:
  struct Cached : Loaded {
    std::optional<WrittenFile> written;
  };
  using Cache = LruCache<metadata::TableId, Cached>;

  /// Empty if the cache lacks that version.
  Cached lookup(const metadata::Table& row);
  Result<SharedDocument> share(Document document) const;

  Runtime& runtime_;
  objects::Store& store_;
  const std::size_t cache_bytes_;
  Turns reads_;
  Mutex mutex_;
  Cache cache_ FIRN_GUARDED_BY(mutex_);
  Cached oversized_ FIRN_GUARDED_BY(mutex_);
};

}  // namespace firn::iceberg
