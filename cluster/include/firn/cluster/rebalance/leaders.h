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
  NodeId leader;  ///< 0: none.
  std::vector<NodeId> voters;
  friend bool operator==(const GroupLeadership&, const GroupLeadership&) = default;
};

/// The transfer of one group's leadership.
struct HandOver {
  std::size_t group = 0;
  NodeId from, to;
  friend bool operator==(const HandOver&, const HandOver&) = default;
};

/// The next leadership transfer that spreads the groups' leaders over the nodes. Repeated steps converge until the
/// nodes' leader counts differ by at most one, as far as the voter sets allow. Group 0 is transferred only as a last
/// resort, because its leader has the most work to restart.
std::optional<HandOver> next_hand_over(const std::vector<GroupLeadership>& groups);

/// Every node computes the same result.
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
  /// How long the leaders must be stable before a transfer. Longer than the gap between the steps of a node's restart,
  /// and than the nodes need to observe the previous transfer.
  static constexpr std::chrono::seconds kSteadyTime{10};

  /// Called periodically. `steady`: nothing else forbids a transfer now.
  std::optional<HandOver> look(std::vector<GroupLeadership> groups, bool steady, Time now);

 private:
  std::vector<GroupLeadership> seen_;
  std::optional<Time> since_;
};

}  // namespace firn::server
