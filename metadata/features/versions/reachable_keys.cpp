#include "versions/reachable_keys.h"

#include <string>
#include <tuple>

#include "firn/metadata/dialect.h"
#include "rows/keys.h"
#include "versions/version_rows.h"

namespace firn::metadata {

Result<> check_key_is_reachable(const Reader& state, BucketId bucket, std::string_view key) {
  if (!key.starts_with('/')) return {};
  TRY_LET(const auto dialect, kEntryRows.get<Entry>(state, bucket, entry_suffix(kSettingKind, kDialectKey)));
  if (!dialect) return {};
  return client_error(Errc::invalid_argument,
                      "The bucket has MinIO's dialect, and cannot store a key that starts with a slash.");
}

Result<> check_no_leading_slashes(const Reader& state, BucketId bucket) {
  const std::tuple<Family, std::string, const char*> ranges[]{
      {Family::current, keys::object(bucket, "/"), "objects"},
      {kVersionRows.family, keys::versions_with_key_prefix(bucket, "/"), "old versions or delete markers"},
      {Family::uploads, keys::uploads_with_key_prefix(bucket, "/"), "incomplete multipart uploads"}};
  for (const auto& [family, prefix, contents] : ranges) {
    const std::string end = end_of_prefix(prefix);
    const auto cursor = state.scan(family, prefix, end);
    TRY(cursor->status());
    if (!cursor->valid()) continue;
    return client_error(Errc::invalid_bucket_state,
                        std::string("The bucket has ") + contents +
                            " whose keys start with a slash. MinIO's dialect drops that slash, so they would become "
                            "unreachable. List them with the prefix \"/\", and move or delete them first.");
  }
  return {};
}

}  // namespace firn::metadata
