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

/// What has the metadata go on without any one zone: nothing where it does, or where no other choice of voters would be
/// spread better. Asked again and again it comes to an end. `leader` stays.
std::optional<VoterExchange> next_voter_exchange(const std::vector<metadata::Node::Member>& members, NodeId leader,
                                                 const std::function<std::string(NodeId)>& zone_of);

}  // namespace firn::server
