#pragma once

#include <boost/json/array.hpp>
#include <boost/json/object.hpp>
#include <map>

#include "firn/base/result.h"
#include "firn/cluster/membership/hello.h"

namespace firn::server {

class Node;

/// The `growth` field of a cluster's status: capacity, zones and rebalance progress. Also adds `leaving` and `places`
/// to each of `drives`. On io thread 0.
boost::json::object rebalance_status(Node& node, const std::map<NodeId, Result<Hello>>& heartbeats,
                                     boost::json::array& drives);

}  // namespace firn::server
