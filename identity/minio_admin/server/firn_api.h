#pragma once

#include <boost/json/value.hpp>
#include <cstdint>
#include <string>
#include <string_view>

#include "firn/base/json_reader.h"
#include "route_table.h"

// Calls to Firn's own admin API, and the reading of its responses.

namespace firn::minio_admin {

/// Serves one request of Firn's admin API without authorising it: the route has checked MinIO's action instead.
/// The result is an object.
Task<json::value> ask_firn(const Call& call, const Backend& backend, std::string_view method, std::string path,
                           json::object body = json::object());

/// Percent-encodes a name, so that it is one segment of a path.
std::string segment(std::string_view name);

/// The first row whose member `name` is `value`, or null.
const json::value* find_row(const json::array& rows, std::string_view name, std::string_view value);

}  // namespace firn::minio_admin
