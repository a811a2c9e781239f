#pragma once

#include <cstddef>
#include <functional>
#include <optional>
#include <string>
#include <vector>

#include "firn/metadata/node.h"

namespace firn::server {

/// Two members that change roles: first one begins to vote, then the other ends.
struct VoterExchange {
  NodeId begins, ends;
  friend bool operator==(const VoterExchange&, const VoterExchange&) = default;
};

/// The next voter swap that helps the metadata survive the loss of any one zone. Nothing if it already would, or if no
/// other voters would be spread better. Repeated calls converge. `leader` remains a voter.
std::optional<VoterExchange> next_voter_exchange(const std::vector<metadata::Node::Member>& members, NodeId leader,
                                                 const std::function<std::string(NodeId)>& zone_of);

}  // namespace firn::server
