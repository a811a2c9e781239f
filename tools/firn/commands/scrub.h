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

/// The nodes with drives in the server's status, without results yet. Empty for a standalone server.
std::vector<NodeScrub> nodes_to_scrub(const boost::json::object& status);
/// Calls `scrub` for all nodes in parallel, one thread each, and waits for all. No node's polling waits for another's,
/// because a server loses its results when it restarts.
void scrub_each(std::vector<NodeScrub>& nodes,
                const std::function<Result<boost::json::object>(const NodeScrub&)>& scrub);
/// Merges the results into one server's format, adding each drive's node. `unchecked_nodes` lists nodes without a
/// result.
boost::json::object merge_scrubs(const std::vector<NodeScrub>& nodes);
/// Every node answered, and no drive failed on the way.
bool read_all(const boost::json::object& scrub);

}  // namespace firn::cli
