#pragma once

#include <boost/json/array.hpp>
#include <boost/json/object.hpp>
#include <string>

// The health list in the output of `firn status`. A warning that follows from another entry is only named under it.

namespace firn::cli {

/// Empty for a server of an older release, which has no health list.
std::string health_line(const boost::json::object& status);
std::string problems_block(const boost::json::array& problems);
/// Advice that is no problem, and changes no exit code.
std::string notices_block(const boost::json::array& notices);

}  // namespace firn::cli
