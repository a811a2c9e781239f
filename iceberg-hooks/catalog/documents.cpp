#include "documents.h"

#include <utility>

#include "firn/base/try.h"
#include "firn/iceberg/json_shape.h"
#include "firn/iceberg/read_object.h"
#include "firn/iceberg/s3_path.h"
#include "locations.h"
#include "offload.h"

namespace firn::iceberg {
namespace {

/// The text, the snapshots' own texts, and a tree of up to four times that size.
std::size_t cost_bytes(const Loaded& loaded) { return 6 * loaded.document->text.size() + 1024; }

}  // namespace

Result<SharedDocument> Documents::share(TableMetadata table) const {
  TRY_LET(std::string file, write_metadata_file(table.json(), &table.history()));
  return share(Document{.table = std::move(table), .text = std::move(file)});
}

Result<SharedDocument> Documents::share(ViewMetadata view) const {
  TRY_LET(std::string file, write_metadata_file(view.json()));
  return share(Document{.view = std::move(view), .text = std::move(file)});
}

Result<SharedDocument> Documents::share(Document document) const {
  if (document.text.size() <= kInlineJsonBytesMax) return std::make_shared<const Document>(std::move(document));
  // Freeing a large tree takes almost as long as building it.
  return SharedDocument(new Document(std::move(document)), [&runtime = runtime_](const Document* large) {
    boost::asio::post(runtime.blocking(), [owned = std::unique_ptr<const Document>(large)] {});
  });
}

Task<SharedDocument> Documents::read(BucketId bucket, metadata::TableKind kind, std::string_view key,
                                     metadata::ReadToken token) {
  CO_TRY_LET(const std::string file, co_await read_object(store_, bucket, std::string(key), kMetadataBytesMax, token));
  const auto parse = [&]() -> Result<SharedDocument> {
    if (kind == metadata::TableKind::view) {
      TRY_LET(ViewMetadata view, ViewMetadata::parse(file));
      return share(std::move(view));
    }
    TRY_LET(TableMetadata table, TableMetadata::parse(file));
    return share(std::move(table));
  };
  const bool compressed = file.starts_with('\x1f');
  co_return co_await offload<SharedDocument>(runtime_, compressed ? kMetadataBytesMax : file.size(), parse);
}

Task<SharedDocument> Documents::current(const metadata::Bucket& warehouse, const metadata::Table& row,
                                        metadata::ReadToken token) {
  if (SharedDocument cached = find(row)) co_return cached;
  CO_TRY_LET(const auto turn, co_await reads_.take(to_string(row.id)));
  if (SharedDocument cached = find(row)) co_return cached;

  const std::string& location = row.pointer.metadata_location;
  const auto key = key_in(warehouse.name, location);
  if (!key) co_return client_error(Errc::corrupt, fmt::format("The metadata file {} is in another bucket", location));
  auto document = co_await read(warehouse.id, row.kind, *key, token);
  if (document.code() == Errc::no_such_key) {
    co_return client_error(Errc::no_such_key, fmt::format("The metadata file does not exist: {}", location));
  }
  if (document.code() == Errc::invalid_argument || document.code() == Errc::entity_too_large) {
    co_return client_error(Errc::corrupt,
                           fmt::format("The metadata file {} is invalid. {}", location, document.error().message));
  }
  if (!document) co_return document;
  // Rights follow the location, so a file that was replaced while the guard was off must not move the table.
  const auto prefix = key_prefix(warehouse.name, (*document)->location());
  if (row.pointer.location && (!prefix || *prefix != *row.pointer.location)) {
    co_return client_error(Errc::corrupt,
                           fmt::format("The metadata file {} was replaced by one with another location", location));
  }
  keep({row.id, row.version, location, *document});
  co_return document;
}

Documents::Cached Documents::lookup(const metadata::Table& row) {
  const MutexLock lock(mutex_);
  if (oversized_.id == row.id && oversized_.version == row.version) return oversized_;
  const Cached* const cached = cache_.peek(row.id);
  return cached != nullptr && cached->version == row.version ? *cache_.find(row.id) : Cached();
}

SharedDocument Documents::find(const metadata::Table& row) { return lookup(row).document; }

std::optional<WrittenFile> Documents::find_written(const metadata::Table& row) { return lookup(row).written; }

void Documents::keep(const Loaded& loaded, std::optional<WrittenFile> written) {
  const Cached entry{loaded, std::move(written)};
  Cache::Entries evicted;  // Both are freed after the lock.
  Cached replaced;
  const MutexLock lock(mutex_);
  const Cached* const cached = oversized_.id == loaded.id ? &oversized_ : cache_.peek(loaded.id);
  if (cached != nullptr && cached->version >= loaded.version) return;
  const bool is_oversized = cost_bytes(loaded) > cache_bytes_;
  if (is_oversized || cached == &oversized_) replaced = std::exchange(oversized_, is_oversized ? entry : Cached());
  evicted = cache_.put(loaded.id, entry, cost_bytes(loaded));
}

}  // namespace firn::iceberg
