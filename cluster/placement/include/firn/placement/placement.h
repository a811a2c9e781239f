#pragma once

#include <cstddef>
#include <cstdint>
#include <string>
#include <vector>

#include "firn/base/ids.h"
#include "firn/erasure/codec.h"

namespace firn::server {

/// The default coding, for which six drives are enough.
inline constexpr erasure::Shape kDefaultShape{4, 2};

/// A drive that may hold shards, and how much of all shards it should have.
struct PlacementDrive {
  DriveIndex index;
  std::string domain;     ///< The failure domain: its node.
  double weight = 1;      ///< Proportional to its target share.
  bool leaving = false;   ///< Draining: its target share is zero.
  std::string zone = {};  ///< Its node's zone. The same for all drives if zones are not in use.
  bool closed = false;    ///< Full or slow: no shard moves to it.
};

/// Sebastiano Vigna's splitmix64: a well mixed number for each input, the same on every machine.
std::uint64_t mixed(std::uint64_t value);

/// Whether the loss of any one domain would leave k shards of a set spread over that many.
bool domains_suffice(std::size_t domains, erasure::Shape shape);
/// The fewest domains for which that holds. The coding must have parity.
std::size_t nodes_needed(erasure::Shape shape);

/// The coding of temporary sets where too few nodes are left for the cluster's own: half parity, and as many shards as
/// that allows. Two nodes suffice for it. 4+2 becomes 3+3.
erasure::Shape narrow_shape(erasure::Shape shape);
/// Earlier releases take all sets to have one coding.
inline constexpr std::uint32_t kLevelOfNarrowSets = 3;

/// How many shards of one set may lie where, so that the set is spread as well as can be: over zones if their number
/// allows that none has more than m of them; else over nodes first, and over zones as far as that leaves a choice. Then
/// over the nodes of a zone, and over the drives of a node. Drives that leave take none.
struct Spread {
  struct Zone {
    std::size_t domains = 0;  ///< Counts only drives that accept shards, like `weight`.
    double weight = 0;
    std::size_t most = 0;
  };
  struct Domain {
    std::size_t zone = 0;
    std::size_t drives = 0;
    double weight = 0;
    std::size_t most = 0;
    std::size_t most_on_a_drive = 0;
  };
  Spread(const std::vector<PlacementDrive>& drives, erasure::Shape shape);
  bool possible() const { return possible_; }

  std::vector<std::size_t> domain_of;  ///< By drive.
  std::vector<Domain> domains;
  std::vector<Zone> zones;

 private:
  void bound(erasure::Shape shape);
  bool possible_ = false;
};

/// Assigns the slots of `count` sets: shard i of set n is on `[n][i]`.
///
/// Spreads each set as evenly as possible over zones and domains (six shards over four nodes: 2|2|1|1), then over each
/// domain's drives. Across all sets, a domain's drives are loaded roughly by weight, and equal drives differ by at most
/// one shard. Data shards, the only ones that healthy reads touch, are spread as evenly. Deterministic for a seed.
/// `drives` must not contain a draining drive.
std::vector<std::vector<DriveIndex>> place_sets(const std::vector<PlacementDrive>& drives, erasure::Shape shape,
                                                std::size_t count, std::uint64_t seed);

}  // namespace firn::server
