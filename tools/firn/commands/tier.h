#pragma once

#include <boost/json/object.hpp>
#include <string>

#include "admin_client.h"

namespace firn::cli {

/// Starts the recovery of the tier at the route "tiers/NAME", and returns its status at the end.
Result<boost::json::object> recover_tier(const AdminClient& server, const std::string& tier);

}  // namespace firn::cli
