#pragma once

#include <cstddef>
#include <cstdint>
#include <string>
#include <vector>

#include "firn/base/ids.h"
#include "firn/erasure/codec.h"
#include "firn/placement/placement.h"

namespace firn::server {

struct BalanceSet {
  SetId id;
  std::vector<DriveIndex> members;  ///< By shard.
  bool busy = false;                ///< A shard of it moves: no other may.
  bool wants_own_drives = false;    ///< Two of its shards share a drive only where no other drive may take one.
};

struct PlannedMove {
  SetId set;
  std::uint8_t shard = 0;
  DriveIndex to;
  friend bool operator==(const PlannedMove&, const PlannedMove&) = default;
};

/// Plans at most `most` shard moves that fill the drives in proportion to their weights.
///
/// Moves shards off draining drives first; then shards of sets that exceed their Spread in a zone, domain or drive;
/// then from overfull to underfull drives, along a chain of drives if no set allows a direct move. No move takes a set
/// beyond its Spread, so no zone or domain gets more than m shards if there are enough of them. The moves converge:
/// each of the last kind reduces the sum of the squared excesses. In the end, the drives' deviations from their targets
/// differ by at most one shard. Deterministic for a seed. All sets have one shape, and `drives` excludes drives that
/// are out.
std::vector<PlannedMove> plan_moves(const std::vector<PlacementDrive>& drives, erasure::Shape shape,
                                    const std::vector<BalanceSet>& sets, std::uint64_t seed, std::size_t most);

/// Assigns the slots of `count` new sets so that `plan_moves` has nothing to move. This holds up to a few hundred
/// drives. With more, of different sizes, a few moves remain.
std::vector<std::vector<DriveIndex>> deal_sets(const std::vector<PlacementDrive>& drives, erasure::Shape shape,
                                               std::size_t count, std::uint64_t seed);

/// How many shards each drive should have, in the order of `drives`: shared out by weight, as far as an even spread of
/// each set allows.
std::vector<double> fair_shares(const std::vector<PlacementDrive>& drives, erasure::Shape shape, std::size_t sets);

}  // namespace firn::server
