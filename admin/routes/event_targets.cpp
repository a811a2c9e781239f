#include <boost/json/object.hpp>

#include "firn/admin/mounted_services.h"
#include "firn/metadata/client.h"
#include "route.h"

namespace firn::server {

// SKELETON
Task<boost::json::object> list_event_targets(events::Notifier&) { co_return error(Errc::not_implemented); }
Task<boost::json::object> add_event_target(const RouteRequest&, events::Notifier&) {
  co_return error(Errc::not_implemented);
}
Task<boost::json::object> remove_event_target(const RouteRequest&, events::Notifier&) {
  co_return error(Errc::not_implemented);
}
Task<boost::json::object> check_event_target(const RouteRequest&, events::Notifier&) {
  co_return error(Errc::not_implemented);
}

}  // namespace firn::server
