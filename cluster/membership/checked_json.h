#pragma once

#include <boost/json/object.hpp>
#include <string>
#include <string_view>

#include "firn/base/result.h"
#include "membership/json_fields.h"

namespace firn::server {

// JSON objects whose field `version` is 1. Errors are Errc::corrupt or unsupported_version.

std::string encode_versioned(boost::json::object object);
Result<boost::json::object> decode_versioned(std::string_view text);

/// For files: the same, followed by a line with its checksum.
std::string encode_checked(boost::json::object object);
Result<boost::json::object> decode_checked(std::string_view text);

Result<> check_fields(const JsonFields& fields);

}  // namespace firn::server
