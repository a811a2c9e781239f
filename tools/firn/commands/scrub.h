#pragma once

#include <boost/json/object.hpp>
#include <cstdint>
#include <functional>
#include <string>
#include <vector>

#include "firn/base/result.h"

namespace firn::cli {

/// A node of a cluster, and what came of its scrub.
struct NodeScrub {
  std::uint64_t node = 0;
  std::string address;  ///< "host:port", of its S3 endpoint; empty: the node that was asked for the status.
  Result<boost::json::object> answer;
};

/// Those that have drives, without their answers, as the server's status names them. None: it is by itself.
std::vector<NodeScrub> nodes_to_scrub(const boost::json::object& status);
/// Calls `scrub` for all nodes at once, each on a thread of its own, and returns when the last has its answer. So none
/// waits for another to be asked how far it is: a server that is restarted forgets what it found.
void scrub_each(std::vector<NodeScrub>& nodes,
                const std::function<Result<boost::json::object>(const NodeScrub&)>& scrub);
/// As one server answers, each drive with its node; `unchecked_nodes` are those without an answer.
boost::json::object merge_scrubs(const std::vector<NodeScrub>& nodes);
/// Every node answered, and no drive failed on the way.
bool read_all(const boost::json::object& scrub);

}  // namespace firn::cli
