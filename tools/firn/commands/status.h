#pragma once

#include <boost/json/object.hpp>
#include <string>

// Parts of the status that other commands also print. None ends with a newline.

namespace firn::cli {

std::string rebalance_summary(const boost::json::object& status);

/// The unreadable objects of a status or a scrub result. Empty if there are none.
std::string unreadable_summary(const boost::json::object& counts);

}  // namespace firn::cli
