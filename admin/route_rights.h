#pragma once

#include <cstdint>
#include <set>
#include <string>
#include <string_view>

#include "firn/iceberg/qualified_name.h"
#include "route.h"

// Decides the admin API's actions on the buckets and tables that a request names.
namespace firn::server {

/// The resource of a route's action.
enum class RouteResource : std::uint8_t {
  server,
  bucket,   ///< In the path.
  table,    ///< The parameter "table".
  target,   ///< The parameter "target": a table, namespace or warehouse. A change concerns all its tables.
  handler,  ///< The handler checks the target in the body, or each row of its response.
};

Task<> check_resource(const RouteRequest& request, RouteResource resource);

/// The action on the target, and on every table that is or could be in it.
Task<> check_whole(gateway::Access& access, std::string_view action, iceberg::QualifiedName target);
/// The route's action on at least a part of the bucket.
Task<> check_part_of(const RouteRequest& request, std::string bucket);
/// Whether the caller has the route's action for the whole server.
bool is_platform_wide(const RouteRequest& request);

/// Decides which rows of a listing the caller sees.
class RowRights {
 public:
  explicit RowRights(const RouteRequest& request) : request_(request) {}

  /// By default for the route's action.
  Task<bool> allows(iceberg::QualifiedName row, std::string_view action = {});

 private:
  const RouteRequest& request_;
  std::set<std::string> loaded_;  // The buckets whose settings the request has read.
};

}  // namespace firn::server
