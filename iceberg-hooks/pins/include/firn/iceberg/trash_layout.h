#pragma once

#include <optional>
#include <string>
#include <string_view>

#include "firn/base/clock.h"
#include "firn/iceberg/own_objects.h"
#include "firn/metadata/table_claims.h"

/// The keys of the trash, below `.firn-trash/<table uuid>/`:
///
///   <time>/<key>                        a file that was moved at that time
///   <time>-long/<SHA-256 of key>        the same, if the first form would be too long a key
///   <time>-long/<SHA-256 of key>.key    its original key
///   pending/<time>-<random>.<tag>.json  an expiry whose files are not moved yet; the tag is a hash of the location
///   pending/<time>-<random>-<time>.<tag>.json   the same, with the time until which its snapshots were current
///   undo/<name in pending>              an expiry whose files have been moved
namespace firn::iceberg::cleanup {

using metadata::kTrashRoot;
inline constexpr std::string_view kPendingFolder = "pending/";
inline constexpr std::string_view kUndoFolder = "undo/";
inline constexpr std::string_view kLongKeysSuffix = "-long/";
inline constexpr std::string_view kKeyFileSuffix = ".key";
/// While a dropped table has such an entry, it can be brought back, and its purge uses the trash. The entry is in the
/// scope of the table's metadata group, under the table's key.
inline constexpr std::string_view kUndropKind = "table-undrop";

std::string trash_prefix(std::string_view uuid);

/// As in 20260131T235959.999Z, so that keys sort by time.
std::string format_stamp(UnixMs time);
/// Reads the time at the start of `name`.
std::optional<UnixMs> parse_stamp(std::string_view name);

struct TrashKey {
  std::string key;
  bool needs_key_file = false;
};
TrashKey trash_key(std::string_view uuid, UnixMs time, std::string_view key);
/// The name of a long key in its folder.
std::string long_key_name(std::string_view key);

/// Renames that are under way at once, so that they share the log's syncs.
inline constexpr std::size_t kConcurrentRenames = 64;
/// Takes the key, If-Match and cause of the deletion that it replaces.
/// Errc::precondition_failed if the object has another entity tag, or the target exists.
Task<> rename_into_trash(objects::Store& store, BucketId bucket, metadata::DeleteObject file, TrashKey target);

}  // namespace firn::iceberg::cleanup
