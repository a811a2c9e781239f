#pragma once

#include <cstdint>
#include <optional>
#include <string_view>

#include "firn/metadata/client.h"
#include "firn/metadata/entries.h"

namespace firn::metadata {

/// Whether a bucket behaves as in AWS or in MinIO: docs/operations/from-minio.md. The numbers are on disk.
enum class BucketDialect : std::uint8_t { aws = 0, minio = 1 };

/// The bucket's entry (kSettingKind, kDialectKey). A bucket with AWS's dialect has none.
///
/// With MinIO's dialect, no request can name a key that starts with a slash. Apply therefore rejects such a key while
/// the entry exists, and the entry while such a key exists.
struct StoredDialect {
  BucketDialect dialect = BucketDialect::aws;
};
inline constexpr std::string_view kDialectKey = "dialect";
/// Earlier releases would ignore the entry.
inline constexpr std::uint32_t kLevelOfDialects = 4;

/// GetBucketLocation has this header, with the value "minio", for `firn bucket show` and another Firn's import.
inline constexpr std::string_view kDialectHeader = "x-firn-dialect";

std::string_view to_string(BucketDialect dialect);
std::optional<BucketDialect> parse_dialect(std::string_view name);

/// The entry of a bucket with MinIO's dialect.
InitialEntry minio_dialect_entry();

std::string with_single_slashes(std::string path);

/// The key that MinIO stores for `sent`. If it starts with a slash, its empty segments are dropped: "/a//b/" is "a/b/".
/// Errc::invalid_argument if such a key has no other segment, or has "." or "..".
Result<std::string> minio_key(std::string sent);

/// Errc::feature_level_required, and invalid_bucket_state if a key would become unreachable.
Task<> set_dialect(Client& client, BucketId bucket, BucketDialect dialect);

/// The dialect of the buckets that clients create.
Task<BucketDialect> default_dialect(Client& client);

/// Stores that default at a node's start: `configured` if it is set, and otherwise `of_new_store` in a new store.
Task<> record_default_dialect(Client& client, std::optional<BucketDialect> configured, BucketDialect of_new_store);

}  // namespace firn::metadata
