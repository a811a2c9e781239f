#pragma once

#include <boost/json/object.hpp>
#include <cstdint>
#include <vector>

#include "firn/base/result.h"

namespace firn::cli {

/// Fails if, by this status, the drives that stay would be more than 90 % full without these nodes.
Result<> check_room_without(const boost::json::object& status, const std::vector<std::uint64_t>& nodes);

}  // namespace firn::cli
