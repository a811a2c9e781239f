#pragma once

#include <functional>
#include <string>
#include <vector>

#include "firn/base/result.h"
#include "firn/cluster/membership/numbering.h"

namespace firn::server {

class Cluster;
struct NodeServices;

// How a member gives numbers to other nodes. All on io thread 0.

/// Ends the start of a node whose provisional number a member contradicts. It must ask again.
inline constexpr Errc kNumberIsWrong = Errc::stale_epoch;

using AssignNumber = std::function<Task<NodeId>(NumberRequest)>;

/// Takes and returns the encoded messages. `assign` is null while this node does not serve.
Task<std::string> answer_number_request(const Cluster& cluster, AssignNumber assign, std::string message);

/// Records a new member in the map. The address of a retired node is rejected until `declare_members` has named it:
/// its process may only be waiting to be removed.
Task<NodeId> assign_number(const NodeServices& node, NumberRequest request);

/// Readmits each retired address that matches the shell pattern `pool` and a pattern in `members`, and blocks the
/// pool's other retired addresses. Returns the readmitted addresses.
Task<std::vector<std::string>> declare_members(const NodeServices& node, std::string pool,
                                               std::vector<std::string> members);

}  // namespace firn::server
