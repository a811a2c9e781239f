#pragma once

#include <boost/json/array.hpp>
#include <boost/json/object.hpp>

#include "firn/base/result.h"

namespace firn::server {

class Node;

/// The `growth` field of a cluster's status: capacity, zones and rebalance progress. Also adds `leaving` and `places`
/// to each of `drives`. On io thread 0.
Task<boost::json::object> rebalance_status(Node& node, boost::json::array& drives);

}  // namespace firn::server
