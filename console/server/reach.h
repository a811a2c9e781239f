#pragma once

#include <boost/json/array.hpp>
#include <boost/json/object.hpp>

#include "firn/gateway/console.h"
#include "firn/metadata/client.h"

namespace firn::console {

/// The pages of the console that need a right, as far as the caller has it. `key_actions` are those of `OwnKeys`.
boost::json::array usable_pages(const gateway::Access& access, const boost::json::array& key_actions);

/// The buckets in which the caller may reach some object or table. At most 1,000. A bucket does not count merely
/// because it is public.
Task<boost::json::object> find_reachable(metadata::Client& metadata, gateway::ConsoleRequest& request);

}  // namespace firn::console
