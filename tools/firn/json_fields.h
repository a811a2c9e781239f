#pragma once

#include <boost/json/array.hpp>
#include <boost/json/object.hpp>
#include <cstdint>
#include <string>
#include <string_view>

#include "firn/base/json_reader.h"

// Reads the fields of a response. A field that is missing or has another type is zero, false or empty.
// The results are copies, so the response may be a temporary.

namespace firn::cli {

std::string text_at(const boost::json::object& object, std::string_view name);  ///< Escaped by `printable`.
boost::json::object object_at(const boost::json::object& object, std::string_view name);
boost::json::array array_at(const boost::json::object& object, std::string_view name);
/// The first element of the array `name` whose `field` is `number`.
boost::json::object find_row(const boost::json::object& object, std::string_view name, std::string_view field,
                             std::uint64_t number);

/// "1, 2, 3". Throws if a value is not a number.
std::string format_numbers(const boost::json::array& values);

}  // namespace firn::cli
