#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "firn/metadata/versions.h"
#include "rows/scoped.h"

/// The rows of object versions: docs/internals/formats/versions.md.
namespace firn::metadata {

/// Escaped object key, inverted sequence: the record of a noncurrent version or of a delete marker.
inline constexpr ScopedRows kVersionRows{Family::uploads, 'V'};
/// Object key: the sequence of its null version, if that is in kVersionRows.
inline constexpr ScopedRows kNullVersionRows{Family::uploads, 'N'};
/// Object key: the id of its newest version, if that is a delete marker.
inline constexpr ScopedRows kLatestMarkerRows{Family::uploads, 'O'};

namespace keys {
std::string version(BucketId bucket, std::string_view key, std::uint64_t sequence);
/// The prefix of all kVersionRows of one object key.
std::string versions_prefix(BucketId bucket, std::string_view key);
/// The prefix of all kVersionRows whose object key begins with `key_prefix`.
std::string versions_with_key_prefix(BucketId bucket, std::string_view key_prefix);
/// The lower bound of the key's versions with a lower sequence.
std::string versions_below(BucketId bucket, std::string_view key, std::uint64_t sequence);
bool parse_version(std::string_view row, std::string& key, std::uint64_t& sequence);
}  // namespace keys

std::string encode(const VersionId& version);
bool decode(std::string_view payload, VersionId& version);

inline bool is_latest(const Object& version) { return version.noncurrent_since_ms == 0; }
/// Whether the version is the one that GET and LIST return. Only those are in Family::current.
inline bool is_current(const Object& version) { return is_latest(version) && !version.delete_marker; }

/// The default value if the bucket was never versioned, or does not exist.
Result<Versioning> load_versioning(const Reader& state, BucketId bucket);

Result<std::optional<Object>> load_current(const Reader& state, BucketId bucket, std::string_view key);
/// The id of the key's newest version, if that is a delete marker.
Result<std::optional<VersionId>> find_latest_marker(const Reader& state, BucketId bucket, std::string_view key);
Result<std::optional<Object>> load_latest_marker(const Reader& state, BucketId bucket, std::string_view key);
/// A version in kVersionRows.
Result<std::optional<Object>> load_version_row(const Reader& state, BucketId bucket, std::string_view key,
                                               const VersionId& version);
/// The newest version in kVersionRows whose sequence is lower.
Result<std::optional<Object>> load_next_older(const Reader& state, BucketId bucket, std::string_view key,
                                              std::uint64_t sequence);

/// Writes the record where it belongs, and the rows that point to it.
void store_version_rows(KeyValues& state, BucketId bucket, std::string_view key, const Object& version);
void erase_version_rows(KeyValues& state, BucketId bucket, std::string_view key, const Object& version);

/// Adds an encoded record to the counters that it belongs to.
Result<> count_record(std::string_view value, BucketUsage& usage);

}  // namespace firn::metadata
