#include "route_table.h"

namespace firn::server {

// SKELETON
Task<boost::json::object> get_site_status(const RouteRequest&, const replication::Services&) {
  co_return Errc::not_implemented;
}
Task<boost::json::object> add_site(const RouteRequest&, const replication::Services&) {
  co_return Errc::not_implemented;
}
Task<boost::json::object> change_site(const RouteRequest&, const replication::Services&) {
  co_return Errc::not_implemented;
}
Task<boost::json::object> remove_site(const RouteRequest&, const replication::Services&) {
  co_return Errc::not_implemented;
}
Task<boost::json::object> join_sites(const RouteRequest&, const replication::Services&) {
  co_return Errc::not_implemented;
}

}  // namespace firn::server
