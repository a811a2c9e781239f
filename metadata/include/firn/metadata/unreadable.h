#pragma once

#include <bit>
#include <cstdint>
#include <map>

#include "firn/base/result.h"
#include "firn/base/runtime.h"
#include "firn/metadata/node.h"

namespace firn::metadata {

struct SetAvailability {
  int parity = 0;
  std::uint32_t offline = 0;  ///< Shards whose drive is out. Bit i = shard i.

  /// Whether an extent of the set can be read although these shards are missing too.
  bool is_readable(std::uint32_t missing = 0) const { return tolerates(missing | offline); }
  bool tolerates(std::uint32_t unusable) const { return std::popcount(unusable) <= parity; }
};
/// A shard that is being moved may be on either of its two drives, so it is offline if one of them is out.
std::map<SetId, SetAvailability> set_availability(const MapRecord& map);

/// Objects with an extent that has fewer than k usable shards. A shard is unusable if it is recorded as missing or if
/// its drive is out.
struct UnreadableCount {
  std::uint64_t objects = 0;
  std::uint64_t lost = 0;  ///< The subset that stays unreadable even if every drive returns.
  bool more = false;       ///< The count stopped at its memory limit, so both numbers are lower bounds.
};

/// Counts over all metadata groups. The result follows from replicated state alone: every node gets the same one, and
/// it survives a restart. `node` must come from Node::open or Node::open_cluster.
///
/// Threads: any io thread; the scan runs on the blocking pool. Fails if a group has no leader.
Task<UnreadableCount> count_unreadable(Runtime& runtime, Node& node);

}  // namespace firn::metadata
