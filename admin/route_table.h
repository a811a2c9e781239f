#pragma once

#include <boost/json/object.hpp>
#include <optional>
#include <span>
#include <string_view>

#include "firn/admin/mounted_services.h"
#include "route.h"
#include "route_rights.h"

namespace firn::server {

class Node;
class OnDemandJobs;

/// The source of a handler's arguments. Outlives the handler.
struct RouteContext {
  Node& node;
  OnDemandJobs& jobs;
  const RouteRequest& request;
  const MountedServices& mounted;
};

/// One request of the admin API.
struct Route {
  std::string_view method;
  std::string_view path;    ///< Below /firn/admin/v1/. See `match_path`.
  std::string_view action;  ///< The gateway authorises it before the handler runs.
  Task<boost::json::object> (*handler)(const RouteContext&);
  RouteResource resource = RouteResource::server;
  unsigned status = 200;  ///< On success.
};

std::span<const Route> admin_routes();

struct RouteMatch {
  const Route* route = nullptr;
  PathValues path;
};

/// The first matching row.
std::optional<RouteMatch> find_route(std::string_view method, std::string_view path);

}  // namespace firn::server
