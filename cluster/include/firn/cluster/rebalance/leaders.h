#pragma once

#include <chrono>
#include <cstddef>
#include <optional>
#include <vector>

#include "firn/base/ids.h"
#include "firn/metadata/model.h"
#include "firn/metadata/node.h"

namespace firn::server {

/// Who leads a metadata group, and who could.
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

/// The next step towards groups led by as many nodes as possible: in the end no node leads two more than another,
/// unless those who vote leave no choice. Asked again after each step it comes to an end. Group 0, whose leader has the
/// most to do and to begin anew, is handed over only where no other will do.
std::optional<HandOver> next_hand_over(const std::vector<GroupLeadership>& groups);

/// As each of the cluster's nodes sees it.
GroupLeadership leadership_of(const metadata::Node& group);

/// As the leader sees it: nobody waits for long when `node` takes over.
bool follows_closely(const std::vector<metadata::Node::Member>& members, NodeId node);

/// That no node is away, about to stop, or being drained.
bool all_nodes_stay(const metadata::MapRecord& map);

/// When to take such a step. All nodes see the same, and so agree on it; whoever leads the group acts.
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
