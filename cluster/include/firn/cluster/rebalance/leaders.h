#pragma once

#include <chrono>
#include <cstddef>
#include <optional>
#include <vector>

#include "firn/base/ids.h"
#include "firn/metadata/model.h"
#include "firn/metadata/node.h"

namespace firn::server {

/// A metadata group's leader and voters.
struct GroupLeadership {
  NodeId leader;  ///< 0: nobody.
  std::vector<NodeId> voters;
  friend bool operator==(const GroupLeadership&, const GroupLeadership&) = default;
};

/// One node gives the lead of a group to another.
struct HandOver {
  std::size_t group = 0;
  NodeId from, to;
  friend bool operator==(const HandOver&, const HandOver&) = default;
};

/// The next leadership transfer that spreads the groups' leaders over the nodes. Repeated steps converge until the
/// nodes' leader counts differ by at most one, as far as the voter sets allow. Group 0 is transferred only as a last
/// resort, because its leader has the most work to restart.
std::optional<HandOver> next_hand_over(const std::vector<GroupLeadership>& groups);

/// As each of the cluster's nodes sees it.
GroupLeadership leadership_of(const metadata::Node& group);

/// Whether `node` is caught up enough, in the leader's view, to take over without a long pause.
bool follows_closely(const std::vector<metadata::Node::Member>& members, NodeId node);

/// Whether no node is down, about to stop, or draining.
bool all_nodes_stay(const metadata::MapRecord& map);

/// Decides when to transfer leadership. All nodes see the same state and so agree. The group's leader acts.
///
/// Threads: one at a time.
class LeaderSpread {
 public:
  using Time = std::chrono::steady_clock::time_point;
  /// Nothing may have changed for so long. Longer than a node's restart takes from one of its steps to the next, and
  /// than the nodes need to see one step before the next.
  static constexpr std::chrono::seconds kSteadyTime{10};

  /// Asked again and again. `steady`: nothing else speaks against it now.
  std::optional<HandOver> look(std::vector<GroupLeadership> groups, bool steady, Time now);

 private:
  std::vector<GroupLeadership> seen_;
  std::optional<Time> since_;
};

}  // namespace firn::server
