#include "route_table.h"

namespace firn::server {

// SKELETON
Task<boost::json::object> switch_over(const RouteRequest&, const replication::Services&) {
  co_return Errc::not_implemented;
}
Task<boost::json::object> promote_site(const RouteRequest&, const replication::Services&) {
  co_return Errc::not_implemented;
}
Task<boost::json::object> resume_site_maintenance(const RouteRequest&, const replication::Services&) {
  co_return Errc::not_implemented;
}

}  // namespace firn::server
