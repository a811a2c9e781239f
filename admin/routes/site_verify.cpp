#include "route_table.h"

namespace firn::server {

// SKELETON
Task<boost::json::object> verify_site(const RouteRequest&, const replication::Services&) {
  co_return Errc::not_implemented;
}

}  // namespace firn::server
