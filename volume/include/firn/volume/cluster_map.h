#pragma once

#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "firn/base/ids.h"
#include "firn/erasure/codec.h"

namespace firn::volume {

/// Whether a drive may be written to, as the metadata tier has recorded it.
enum class DriveState : std::uint8_t {
  in = 0,   ///< Serves reads and takes appends.
  out = 1,  ///< Fenced: writes skip it. It may still serve reads, which are verified.
};

struct DriveEntry {
  DriveIndex index;
  Uuid uuid;           ///< The physical drive now at this index. A replacement has a new UUID.
  std::string domain;  ///< Failure domain: the node; in the embedded default each drive is its own.
  DriveState state = DriveState::in;
  std::string zone = {};      ///< Its node's zone, once all nodes have reported one.
  bool closing = false;       ///< Its node is about to stop.
  bool for_metadata = false;  ///< It is meant to hold metadata, and no shards.
};

/// A move of shard `shard` from this drive to the set's current member. Until it is done, earlier extents may have
/// records on either drive. Afterwards they are all on the member.
struct Move {
  std::uint8_t shard = 0;
  DriveIndex from;
  Uuid from_uuid;  ///< Zero if the drive was declared lost. Its shards are rebuilt, and ignored if it returns.
  bool done = false;
};

/// k+m shard slots. Shard i of every extent of the set is on `members[i]`, or still on the source of a move. A drive
/// may have more than one slot.
struct StripeSet {
  SetId id;
  SetEpoch epoch;
  erasure::Shape shape;
  std::vector<DriveIndex> members;
  bool open = true;  ///< New extents may be written to it.
  std::vector<Move> moves = {};
  bool superseded = false;  ///< The cluster's coding has changed since, so it gets no new extents even in an outage.

  /// The last move of the shard; null when it never moved.
  const Move* find_move(std::uint8_t shard) const;
  /// The source of a move in progress, which may still have the shard's records.
  std::optional<DriveIndex> moves_from(std::uint8_t shard) const;
};

/// Drives and stripe sets as of one version. Immutable: a change makes another map with a higher version.
struct ClusterMap {
  std::uint64_t version = 0;
  Uuid cluster;
  std::map<DriveIndex, DriveEntry> drives;
  std::map<SetId, StripeSet> sets;
  std::optional<erasure::Shape> changed_coding = {};

  /// The coding of new extents outside an outage. The map must have a set.
  erasure::Shape coding() const { return changed_coding ? *changed_coding : sets.begin()->second.shape; }
  const StripeSet* find_set(SetId id) const;
  bool is_in(DriveIndex drive) const;
  /// Shards of the set that lie on drives which are out.
  erasure::ShardMask shards_out(const StripeSet& set) const;
};

/// Whether no zone has more than m of the set's shards, including those that are out. Otherwise a zone quorum could
/// never be met.
bool bears_the_loss_of_a_zone(const ClusterMap& map, const StripeSet& set);

/// The fewest shards that a write to `set` must sync: all whose drive is in, and at least k + f. f is the largest
/// number of the set's shards in one failure domain that is still in. The failure domain is the zone if the set
/// tolerates the loss of any zone, and otherwise the drive's domain. `required > available` means 503.
struct WriteQuorum {
  erasure::ShardMask available = 0;  ///< Shards whose drive is in: every one must be synced.
  unsigned required = 0;
  bool reachable() const;
};
WriteQuorum write_quorum(const ClusterMap& map, const StripeSet& set);

}  // namespace firn::volume
