#include "firn/iceberg/table_rights.h"

#include <fmt/format.h>

#include <algorithm>
#include <span>
#include <utility>

#include "firn/base/try.h"
#include "firn/iceberg/s3_path.h"
#include "firn/objects/names.h"
#include "firn/objects/store.h"

namespace firn::iceberg {

Task<> check_pinned(metadata::Client& client, BucketId bucket, metadata::TableId table, std::vector<std::string> keys) {
  for (std::span<const std::string> rest = keys; !rest.empty();) {
    const auto batch = rest.first(std::min(rest.size(), metadata::kPinFilesMax));
    rest = rest.subspan(batch.size());
    metadata::GetPins query{bucket, {batch.begin(), batch.end()}};
    CO_TRY_LET(const auto owners, co_await client.read(std::move(query)));
    for (std::size_t i = 0; i < batch.size(); ++i) {
      if (std::ranges::find(owners.at(i), table) != owners.at(i).end()) continue;
      co_return client_error(
          Errc::unprocessable,
          fmt::format("The file {} is outside the table's location, and no commit has added it.", batch[i]));
    }
  }
  co_return Unit{};
}

Task<> check_own_files(const TableJob& job, std::string_view location, std::vector<std::string_view> paths) {
  const auto id = job.table.id();
  if (!id) co_return Unit{};
  const auto folder = key_in(job.bucket.name, location);
  if (!folder) co_return client_error(Errc::unprocessable, "The table's location is outside its bucket.");
  const std::string prefix = folder->empty() ? std::string() : std::string(*folder) + '/';
  std::vector<std::string> outside;
  for (const std::string_view path : paths) {
    const auto key = key_in(job.bucket.name, path);
    // No object has an empty or overlong key.
    if (!key || key->empty() || key->size() > objects::kKeyBytesMax) continue;
    if (!key->starts_with(prefix)) outside.emplace_back(*key);
  }
  if (!outside.empty() && job.table.was_unguarded()) {
    co_return client_error(
        Errc::unprocessable,
        fmt::format("The file {} is outside the table's location, and the table's guard has been off.",
                    outside.front()));
  }
  co_return co_await check_pinned(job.store.metadata(), job.bucket.id, *id, std::move(outside));
}

Task<> check_own_entries(const TableJob& job, std::string_view location, std::span<const ManifestEntry> entries) {
  std::vector<std::string_view> paths;
  for (const ManifestEntry& entry : entries) {
    if (entry.live()) paths.emplace_back(entry.file.path);
  }
  return check_own_files(job, location, std::move(paths));
}

}  // namespace firn::iceberg
