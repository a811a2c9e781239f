#pragma once

#include <cstdint>
#include <string_view>

#include "apply/context.h"
#include "firn/metadata/changes.h"
#include "query/check.h"

/// The change log as the other commands use it. Below feature level 2 it reads and writes no row.
namespace firn::metadata {

/// How a bucket's log treats this site's own changes. The numbers are on disk.
enum class LogMode : std::uint8_t {
  local = 0,
  writer = 1,   ///< Every change is hashed, even without a consumer, and a new consumer does not alter the hash.
  replica = 2,  ///< Changes of tiers and of local entries are not logged. Others fail with Errc::read_only_replica.
  silent = 3,   ///< A retired bucket: like `replica`, but no bytes are held for consumers.
};

struct LogState {
  bool counts = false;  ///< If false, `record_change` and `keep_for_consumers` do nothing, so a command may skip them.
  bool numbers_versions = false;  ///< If false, the bucket has no versioning settings.
  LogMode mode = LogMode::local;
};
/// Costs one lookup.
Result<LogState> load_log_state(const Context& context, BucketId bucket);

/// Errc::read_only_replica. For writes that log no change, and for those that could fail on a replica's stale state.
Result<> expect_writable(const Context& context, BucketId bucket);

/// The sequence number that the next `record_change` gets. The bucket counts its changes from now on.
Result<std::uint64_t> reserve_sequence(Context& context, BucketId bucket);

/// Call it once for each effect. `record` is the version after the change, if one remains. It enforces
/// the log's mode.
Result<> record_change(Context& context, BucketId bucket, Change change, const Object* record = nullptr);

/// Call it before a version gives up its local or tiered bytes, and before `record_change` for that effect. `lost` has
/// only the slices that go. Keeps them if a consumer needs them.
Result<> keep_for_consumers(Context& context, BucketId bucket, std::string_view key, const Object& lost);
/// The same for a move between tiers, which a replica does not log.
Result<> keep_moved_for_consumers(Context& context, BucketId bucket, std::string_view key, const Object& lost);

/// Appends another site's change as it is. The caller has checked that it continues the log.
Result<> append_replayed(Context& context, BucketId bucket, Change change);

/// Never alters the position. A bucket that stops being a replica loses its staged pieces, and a local one its holes.
Result<> set_log_mode(Context& context, BucketId bucket, LogMode mode);

/// Drops the log's rows, and continues it from another site's position. Existing consumers become lost.
Result<> restart_log(Context& context, BucketId bucket, const Position& position, std::uint64_t total_bytes);

/// Marks the consumers other than peers lost, after versions were stored without a change.
Result<> lose_local_consumers(Context& context, BucketId bucket);

/// Erases at most `limit` rows of a deleted bucket, and returns how many. Returns `limit` if more may remain.
Result<std::uint32_t> drop_change_rows(Context& context, BucketId bucket, std::uint32_t limit);

/// The metadata check of the log, its consumers, staged pieces and the references of kind `change`.
Result<> check_change_rows(const Reader& state, query::CheckReport& report);

}  // namespace firn::metadata
