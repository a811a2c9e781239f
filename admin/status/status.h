#pragma once

#include <boost/json/object.hpp>

#include "firn/base/result.h"

namespace firn::server {

class Node;
namespace health {
class Monitor;
}

/// The content of `firn status --json`, except `reconciliation`. Without a metadata leader, the fields that need the
/// metadata are null and `why_unknown` gives the reason. On io thread 0.
Task<boost::json::object> node_status(Node& node, health::Monitor& health);

}  // namespace firn::server
