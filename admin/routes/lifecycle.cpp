#include <boost/json/object.hpp>

#include "firn/lifecycle/engine.h"
#include "route.h"

namespace firn::server {

Task<boost::json::object> check_lifecycle(const RouteRequest& request, lifecycle::Engine& engine) {
  return engine.check(request.path.name);
}

}  // namespace firn::server
