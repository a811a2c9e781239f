#pragma once

#include <cstdint>
#include <map>
#include <set>
#include <string>
#include <vector>

#include "firn/cluster/health/availability.h"
#include "firn/cluster/health/stop_verdict.h"
#include "firn/metadata/unreadable.h"

/// When a node may stop, and when it holds a rollout: docs/internals/decisions/0085. No I/O and no clock.
namespace firn::server {

/// The latest heartbeat of each other node, or the error of the request for it.
using Heartbeats = std::map<NodeId, Result<Hello>>;

/// Judges the stop of each of some nodes by itself.
///
/// A loss counts only if the stop causes it, and if the same layout would avoid it with all drives in.
class StopCheck {
 public:
  struct State {
    metadata::MapRecord map;
    std::uint32_t feature_level = 1;
    std::vector<std::vector<metadata::Node::Member>> groups;
    NodeSet down;
    std::set<DriveIndex> full = {};
  };
  StopCheck(State state, NodeSet candidates);
  StopCheck(const StopCheck&) = delete;
  StopCheck& operator=(const StopCheck&) = delete;

  /// Checks the majority of metadata voters and the write quorum, also without the full drives.
  StopVerdict check_quorum() const;
  /// Checks that an extent of this set, which lacks these shards, stays readable.
  StopVerdict check_reads(SetId set, erasure::ShardMask missing) const;
  /// Checks that repair can rebuild none of those shards now.
  StopVerdict check_repair(SetId set, erasure::ShardMask missing) const;

 private:
  struct Set {
    const metadata::SetRecord* record = nullptr;
    metadata::SetAvailability availability;
    std::map<NodeId, erasure::ShardMask> candidate_shards;
  };
  bool has_room_without(const NodeSet& nodes) const;
  std::string drives_of(const Set& set, erasure::ShardMask shards) const;

  State state_;  // Its map has the drives of `down` marked out.
  NodeSet candidates_;
  std::map<SetId, Set> sets_;
};

/// Whether no other node that serves is going to stay, as when the whole cluster is stopped.
bool all_others_stop(const Heartbeats& heartbeats);

/// Whether this unsettled node may fail its probe. At most half of the serving nodes do, those with the highest
/// numbers, so that clients always find a ready one.
bool may_hold_rollout(NodeId own, const Heartbeats& heartbeats);

}  // namespace firn::server
