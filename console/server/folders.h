#pragma once

#include <boost/json/array.hpp>
#include <string>

#include "firn/base/result.h"
#include "firn/gateway/authorizer.h"

namespace firn::console {

/// The prefixes of a bucket that the caller's own policies name, and that the caller may list. None lies below another.
/// They are the way in for a caller who may not list the top of the bucket.
Task<boost::json::array> find_listable_prefixes(const identity::Principal& caller, gateway::Access& access,
                                                std::string bucket);

/// Also true if the caller's policies allow only some names, such as "sales-*".
bool may_create_some_bucket(const identity::Principal& caller, const gateway::Access& access);

}  // namespace firn::console
