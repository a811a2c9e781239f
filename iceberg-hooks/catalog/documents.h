#pragma once

#include <list>
#include <map>
#include <memory>
#include <mutex>
#include <string_view>

#include "firn/iceberg/catalog.h"
#include "turns.h"

namespace firn::iceberg {

using SharedDocument = std::shared_ptr<const Document>;

/// Reads metadata files, and caches the newest version of recently used tables.
///
/// Threads: any io thread; `share` from any thread. Memory: the cache stays within `cache_bytes`, by an estimate.
class Documents {
 public:
  Documents(Runtime& runtime, objects::Store& store, std::size_t cache_bytes)
      : runtime_(runtime), store_(store), bytes_max_(cache_bytes) {}

  /// Serializes the metadata. Errc::invalid_argument if it is too large to be read back.
  Result<SharedDocument> share(TableMetadata table) const;
  Result<SharedDocument> share(ViewMetadata view) const;

  /// Reads and parses a file, past the cache. Errc::no_such_key, invalid_argument.
  Task<SharedDocument> read(BucketId bucket, metadata::TableKind kind, std::string_view key);
  /// The document that `row` points to. Errc::no_such_key, corrupt.
  Task<SharedDocument> current(const metadata::Bucket& warehouse, const metadata::Table& row);
  void keep(const Loaded& loaded);

 private:
  Result<SharedDocument> share(Document document) const;
  SharedDocument find(const metadata::Table& row);

  Runtime& runtime_;
  objects::Store& store_;
  const std::size_t bytes_max_;
  Turns reads_;
  std::mutex mutex_;
  std::list<Loaded> recent_;                                        // GUARDED_BY(mutex_); the newest first.
  std::map<metadata::TableId, std::list<Loaded>::iterator> by_id_;  // GUARDED_BY(mutex_)
  std::size_t bytes_ = 0;                                           // GUARDED_BY(mutex_)
};

}  // namespace firn::iceberg
