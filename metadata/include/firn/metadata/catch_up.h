#pragma once

#include <chrono>
#include <cstdint>
#include <optional>
#include <string_view>

#include "firn/metadata/sites.h"

/// A full replica skips bodies to reach the deletions behind them, and then fetches the bodies by a resync. In between
/// it is *incomplete*: docs/internals/formats/site-replay.md.
namespace firn::metadata {

/// The value of the local entry (replica, kCatchUpKind, ""). Members are stored by position (wire.h): append only.
struct CatchUp {
  /// The copies with these ids and those in between may lack versions. A later resync gives a complete copy.
  BucketId first, last;
  std::uint64_t through = 0;  ///< `last` skips bodies until its log has reached this sequence number.
  bool skips_all = false;     ///< The metadata is full, so small and shared bodies are skipped too.

  bool covers(BucketId bucket) const { return first <= bucket && bucket <= last; }
};
inline constexpr std::string_view kCatchUpKind = "site-catch-up";

/// A gateway relies on a replica being complete for half of this time. So no body is skipped sooner after the entry.
inline constexpr std::chrono::milliseconds kCatchUpDelay{2'000};

Task<std::optional<CatchUp>> read_catch_up(Client& client, BucketId replica);
/// Nothing removes the record.
Task<Revision> write_catch_up(Client& client, BucketId replica, const std::optional<CatchUp>& catch_up);
/// Whether the replica lacks versions because of `catch_up`, or is about to.
bool is_incomplete(const BoundBucket& replica, const CatchUp& catch_up);
/// The same for any bucket.
Task<bool> is_incomplete(Client& client, BucketId bucket);

}  // namespace firn::metadata
