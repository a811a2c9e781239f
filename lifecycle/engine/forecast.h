#pragma once

#include <boost/json/object.hpp>
#include <string>

#include "services.h"

namespace firn::lifecycle {

/// Engine::check, on io thread 0.
Task<boost::json::object> forecast(Services& services, std::string bucket_name);

}  // namespace firn::lifecycle
