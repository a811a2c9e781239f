#include "route_table.h"

namespace firn::server {

// SKELETON
Task<boost::json::object> resync_site(const RouteRequest&, const replication::Services&) {
  co_return Errc::not_implemented;
}
Task<boost::json::object> skip_site_version(const RouteRequest&, const replication::Services&) {
  co_return Errc::not_implemented;
}

}  // namespace firn::server
