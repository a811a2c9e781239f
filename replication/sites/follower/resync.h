#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "firn/replication/repair.h"
#include "firn/replication/site_set.h"

/// The stored state that followers share with an operator's repairs.
namespace firn::replication::follower {

/// The local entry (replica, kStuckKind, "") is the last version that the source could not read.
inline constexpr std::string_view kStuckKind = "site-stuck";
struct StuckVersion {
  VersionName name;
  bool skip = false;
};
Task<std::optional<VersionName>> read_skipped(metadata::Client& client, BucketId replica);
Task<> record_stuck(metadata::Client& client, BucketId replica, VersionName name);

/// The local entry (replica, kRefetchKind, "") has the id of the replica whose bytes a resync must not share.
inline constexpr std::string_view kRefetchKind = "site-refetch";
Task<bool> must_refetch(metadata::Client& client, BucketId replica);

inline std::string describe(const Error& failure) {
  if (!failure.message.empty()) return failure.message;
  return failure.detail.empty() ? std::string(to_string(failure.code)) : failure.detail;
}

/// A replica, and its shadow if it has one.
struct Copies {
  metadata::BoundBucket replica;
  std::optional<metadata::BoundBucket> shadow;

  const metadata::BoundBucket& target() const { return shadow ? *shadow : replica; }
};
/// Nothing if the bucket is no replica.
Task<std::optional<Copies>> read_copies(metadata::Client& client, BucketId replica);

struct Resync {
  enum class Reason : std::uint8_t { log_trimmed, forked, requested, recovered, incomplete };
  Reason reason = Reason::log_trimmed;
  bool hash_differs = false;  ///< The source has rejected a position, so the terms do not show where the logs part.
  bool keeps_all = false;     ///< Every version that the source lacks is kept aside, however old it is.
};
/// Creates a new shadow, and returns it. Errc::site_conflict if the source's present state must not replace the
/// replica.
Task<metadata::BoundBucket> begin_resync(const Services& services, const Copies& copies, const Member& source,
                                         Resync resync);

}  // namespace firn::replication::follower
