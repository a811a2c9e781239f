#include "firn/iceberg/table_files.h"

#include <fmt/format.h>

#include <algorithm>
#include <charconv>
#include <iterator>
#include <utility>

#include "firn/base/log.h"
#include "firn/base/try.h"
#include "firn/iceberg/charged.h"
#include "firn/iceberg/own_objects.h"
#include "firn/iceberg/read_object.h"
#include "firn/iceberg/s3_path.h"
#include "firn/objects/names.h"
#include "firn/objects/store.h"
#include "firn/objects/text_body.h"

namespace firn::iceberg {
namespace {

/// As stored. Engines write manifests of about 8 MiB.
constexpr std::uint64_t kAvroFileBytesMax = 128 << 20;
constexpr std::size_t kFeedBytes = 256 << 10;
constexpr std::size_t kBatchRecordsMax = 1000;
constexpr std::size_t kManifestsMax = 200'000;

Error unusable(std::string_view path, std::string_view problem) {
  constexpr std::size_t kShownBytesMax = 1200;
  return client_error(Errc::unprocessable, fmt::format("The file {} {}.", path.substr(0, kShownBytesMax), problem));
}

Error malformed(const Error& failure, std::string_view path) {
  if (failure.code == Errc::internal) return failure;
  return unusable(path, "cannot be read: " + failure.message);
}

Task<std::string> read_avro_file(const FileReading& job, std::string_view path) {
  CO_TRY_LET(const std::string_view key, key_of(job, path));
  auto bytes = co_await read_object(job.store, job.bucket.id, std::string(key), kAvroFileBytesMax, job.token);
  if (bytes.code() == Errc::no_such_key) co_return unusable(path, "does not exist");
  if (bytes.code() == Errc::entity_too_large) co_return unusable(path, "is larger than 128 MiB");
  if (bytes.code() == Errc::invalid_request) co_return unusable(path, "is encrypted with a customer key (SSE-C)");
  co_return bytes;
}

/// Decodes the next batch, and consumes `rest` as far as needed. The batch is empty at the end of the file.
template <class Record, class Reader>
Result<std::vector<Record>> decode_batch(Reader& reader, std::string_view& rest) {
  std::vector<Record> batch;
  while (batch.size() < kBatchRecordsMax) {
    TRY_LET(auto record, reader.next());
    if (record) {
      batch.push_back(*std::move(record));
    } else if (rest.empty()) {
      TRY(reader.finish());
      break;
    } else {
      const std::string_view chunk = rest.substr(0, kFeedBytes);
      reader.feed(chunk);
      rest.remove_prefix(chunk.size());
    }
  }
  return batch;
}

/// A format 1 snapshot may name its manifests by path alone. Their headers have the rest.
Task<ManifestFile> describe_manifest(const FileReading& job, const std::string& path, std::int64_t snapshot_id) {
  CO_TRY_LET(const std::string bytes, co_await read_avro_file(job, path));
  const std::function<Result<ManifestFile>()> describe = [&]() -> Result<ManifestFile> {
    ManifestFile manifest{.path = path, .length_bytes = std::ssize(bytes), .added_snapshot_id = snapshot_id};
    ManifestReader reader(manifest, Projection::scalars);
    std::string_view rest = bytes;
    if (const auto first = decode_batch<ManifestEntry>(reader, rest); !first) return malformed(first.error(), path);
    const std::string_view spec = reader.property("partition-spec-id").value_or("0");
    if (std::from_chars(spec.data(), spec.data() + spec.size(), manifest.partition_spec_id).ec != std::errc()) {
      return unusable(path, "has an invalid partition spec id");
    }
    return manifest;
  };
  co_return co_await run_charged(job, describe);
}

}  // namespace

Result<std::string_view> key_of(const FileReading& job, std::string_view path) {
  const auto key = key_in(job.bucket.name, path);
  if (!key) return unusable(path, "is outside the table's bucket");
  if (key->empty() || key->size() > objects::kKeyBytesMax) return unusable(path, "has an empty or overlong key");
  return *key;
}

Task<std::vector<ManifestFile>> read_manifest_list(const FileReading& job, const SnapshotFiles& snapshot,
                                                   Projection projection) {
  std::vector<ManifestFile> manifests;
  if (snapshot.manifest_list.empty()) {
    for (const std::string& path : snapshot.manifests) {
      CO_TRY_LET(ManifestFile manifest, co_await describe_manifest(job, path, snapshot.id));
      manifests.push_back(std::move(manifest));
    }
    co_return manifests;
  }
  if (snapshot.encrypted) co_return unusable(snapshot.manifest_list, "is encrypted");
  CO_TRY_LET(const std::string bytes, co_await read_avro_file(job, snapshot.manifest_list));
  const std::function<Result<>()> decode = [&]() -> Result<> {
    ManifestListReader reader(projection);
    for (std::string_view rest = bytes; manifests.size() <= kManifestsMax;) {
      auto batch = decode_batch<ManifestFile>(reader, rest);
      if (!batch) return malformed(batch.error(), snapshot.manifest_list);
      if (batch->empty()) return Unit{};
      std::ranges::move(*batch, std::back_inserter(manifests));
    }
    return unusable(snapshot.manifest_list, "lists more than 200,000 manifests");
  };
  CO_TRY(co_await run_charged(job, decode));
  co_return manifests;
}

Task<ManifestLayout> read_manifest(const FileReading& job, const ManifestFile& manifest, Projection projection,
                                   const std::function<Task<>(std::vector<ManifestEntry>)>& batch) {
  if (manifest.key_metadata && !manifest.key_metadata->empty()) co_return unusable(manifest.path, "is encrypted");
  CO_TRY_LET(const std::string bytes, co_await read_avro_file(job, manifest.path));
  ManifestReader reader(manifest, projection);
  std::string_view rest = bytes;
  const std::function<Result<std::vector<ManifestEntry>>()> decode = [&] {
    return decode_batch<ManifestEntry>(reader, rest);
  };
  for (bool more = true; more;) {
    auto entries = co_await run_charged(job, decode);
    if (!entries) co_return malformed(entries.error(), manifest.path);
    more = entries->size() == kBatchRecordsMax;
    if (!entries->empty()) CO_TRY(co_await batch(*std::move(entries)));
  }
  if (projection != Projection::all) co_return ManifestLayout{};
  auto layout = reader.layout();
  if (!layout) co_return malformed(layout.error(), manifest.path);
  co_return layout;
}

Task<metadata::Encryption> inherited_encryption(const TableJob& job, std::span<const std::string> paths) {
  std::vector<std::string> keys;
  for (const std::string& path : paths) {
    if (const auto key = key_of(job, path)) keys.emplace_back(*key);
  }
  co_return co_await inherited_encryption(job.store, job.bucket.id, keys);
}

Task<> write_file(const TableJob& job, std::string_view path, std::string bytes, metadata::Encryption encryption) {
  CO_TRY_LET(const std::string_view key, key_of(job, path));
  CO_TRY(co_await job.control.announce_file(key));
  objects::PutRequest request{.bucket = job.bucket.id, .key = std::string(key), .cause = maintenance_cause()};
  request.conditions.if_none_match = "*";
  request.attributes.encryption = std::move(encryption);
  objects::TextBody body(bytes);
  CO_TRY(co_await job.store.put(std::move(request), body));
  co_return Unit{};
}

Task<> discard_files(const TableJob& job, std::vector<std::string> paths) {
  std::vector<std::string> keys;
  for (const std::string& path : paths) {
    if (const auto key = key_of(job, path)) keys.emplace_back(*key);
  }
  const auto removed = co_await delete_own_objects(job.store, job.bucket.id, std::move(keys));
  if (!removed) {
    log::warn("cannot delete unused files of table {}: {}", job.table.name(), to_string(removed.error().code));
  }
  co_return Unit{};
}

Task<TableFiles> find_files(const TableJob& job, std::span<const std::string> keys, bool with_sharers) {
  return find_files(job.store, job.bucket.id, keys, with_sharers);
}

}  // namespace firn::iceberg
