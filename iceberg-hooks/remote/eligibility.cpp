#include "eligibility.h"

#include <fmt/format.h>

#include <array>
#include <functional>
#include <optional>
#include <string>
#include <string_view>
#include <utility>

#include "firn/base/runtime.h"
#include "firn/iceberg/read_object.h"
#include "firn/iceberg/s3_path.h"
#include "firn/metadata/table_locations.h"
#include "firn/objects/store.h"
#include "responses.h"

namespace firn::iceberg::remote {
namespace {

/// Properties that send new files to another directory than the table's location.
constexpr auto kPathProperties = std::to_array<std::string_view>(
    {"write.data.path", "write.metadata.path", "write.object-storage.path", "write.folder-storage.path"});

Error not_maintained(std::string_view subject, std::string_view path, std::string_view problem) {
  return client_error(Errc::unprocessable, fmt::format("{} {} {}.", subject, sanitize(path, {}), problem));
}

Task<> check_no_overlap(objects::Store& store, const metadata::Bucket& bucket, std::string_view directory) {
  std::optional<std::string_view> key = key_in(bucket.name, directory);
  if (!key) co_return Unit{};
  while (key->ends_with('/')) key->remove_suffix(1);
  const metadata::OverlapsTableLocation query{bucket.id, key->empty() ? std::string() : std::string(*key) + '/'};
  CO_TRY_LET(const bool overlaps, co_await store.metadata().read(query));
  if (overlaps) co_return not_maintained("The location", directory, "overlaps a table of the built-in catalog");
  co_return Unit{};
}

bool has_metadata_file(const TableVersion& table) { return !table.metadata_location.starts_with(kNoMetadataFile); }

/// Empty if there is none.
std::string current_manifest_list(const TableMetadata& table) {
  for (SnapshotFiles& snapshot : table.snapshots()) {
    if (snapshot.id == table.current_snapshot_id()) return std::move(snapshot.manifest_list);
  }
  return {};
}

/// A bucket of the same name may be in another store.
Task<> check_current_file(objects::Store& store, const metadata::Bucket& bucket, const TableVersion& table) {
  const std::string_view subject = has_metadata_file(table) ? "The metadata file" : "The manifest list";
  const std::string path = has_metadata_file(table) ? table.metadata_location : current_manifest_list(*table.metadata);
  if (path.empty()) co_return client_error(Errc::unprocessable, "The table has no files yet.");
  const auto key = key_in(bucket.name, path);
  if (!key) co_return not_maintained(subject, path, "is not in the table's bucket");
  const auto file = co_await store.find(bucket.id, *key);
  if (file.code() == Errc::no_such_key || file.code() == Errc::key_too_long) {
    co_return not_maintained(subject, path, "is not in this store");
  }
  if (!file) co_return file.error();
  co_return Unit{};
}

}  // namespace

Task<metadata::Bucket> find_home(objects::Store& store, const TableVersion& table) {
  const std::string_view location = table.metadata->location();
  const auto path = parse_s3_path(location);
  if (!path || location.size() > metadata::kCatalogPathBytesMax) {
    co_return not_maintained("The location", location, "is not in this store");
  }
  auto bucket = co_await store.find_bucket(path->bucket);
  if (bucket.code() == Errc::no_such_bucket || bucket.code() == Errc::invalid_bucket_name) {
    co_return not_maintained("The location", location, "is not in this store");
  }
  if (!bucket) co_return bucket;
  CO_TRY(co_await check_current_file(store, *bucket, table));
  CO_TRY(co_await check_no_overlap(store, *bucket, location));
  for (const std::string_view property : kPathProperties) {
    const std::string_view directory = table.metadata->property(property).value_or("");
    CO_TRY(co_await check_no_overlap(store, *bucket, directory.substr(0, metadata::kCatalogPathBytesMax)));
  }
  co_return bucket;
}

Task<> check_metadata_file(Runtime& runtime, objects::Store& store, const metadata::Bucket& bucket,
                           const TableVersion& table) {
  if (!has_metadata_file(table)) co_return Unit{};  // A manifest list has a unique name.
  const std::string key(key_in(bucket.name, table.metadata_location).value_or(""));
  const auto file = co_await read_object(store, bucket.id, key, kMetadataBytesMax);
  const Error different =
      not_maintained("The object", table.metadata_location, "in this store is not the table's metadata file");
  if (file.code() == Errc::entity_too_large || file.code() == Errc::no_such_key) co_return different;
  if (!file) co_return file.error();
  std::function<Result<>()> compare = [&]() -> Result<> {
    const auto stored = TableMetadata::parse(*file);
    const bool same = stored && stored->uuid() == table.metadata->uuid() &&
                      stored->current_snapshot_id() == table.metadata->current_snapshot_id();
    return same ? Result<>() : different;
  };
  co_return co_await run_blocking<Unit>(runtime, std::move(compare));
}

}  // namespace firn::iceberg::remote
