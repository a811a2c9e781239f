#include <boost/json/object.hpp>

#include "firn/admin/mounted_services.h"
#include "firn/metadata/client.h"
#include "route.h"

namespace firn::server {

// SKELETON
Task<boost::json::object> check_lifecycle(const RouteRequest&, lifecycle::Engine&) {
  co_return error(Errc::not_implemented);
}

}  // namespace firn::server
