#include "route_table.h"

namespace firn::server {

// SKELETON
Task<boost::json::object> list_replication_targets(const RouteRequest&, push::Pusher&) {
  co_return Errc::not_implemented;
}
Task<boost::json::object> add_replication_target(const RouteRequest&, push::Pusher&) {
  co_return Errc::not_implemented;
}
Task<boost::json::object> remove_replication_target(const RouteRequest&, push::Pusher&) {
  co_return Errc::not_implemented;
}
Task<boost::json::object> resync_replication_target(const RouteRequest&, push::Pusher&) {
  co_return Errc::not_implemented;
}

}  // namespace firn::server
