#include <boost/json/object.hpp>

#include "firn/admin/mounted_services.h"
#include "firn/metadata/client.h"
#include "route.h"

namespace firn::server {

// SKELETON
Task<boost::json::object> list_tiers(tiers::RemoteTiers&, tiers::Mover&) { co_return error(Errc::not_implemented); }
Task<boost::json::object> add_tier(const RouteRequest&, tiers::RemoteTiers&, tiers::Mover&) {
  co_return error(Errc::not_implemented);
}
Task<boost::json::object> remove_tier(const RouteRequest&, tiers::RemoteTiers&, tiers::Mover&, metadata::Client&) {
  co_return error(Errc::not_implemented);
}
Task<boost::json::object> check_tier(const RouteRequest&, tiers::RemoteTiers&) {
  co_return error(Errc::not_implemented);
}
Task<boost::json::object> start_tier_recovery(const RouteRequest&, tiers::Mover&) {
  co_return error(Errc::not_implemented);
}
Task<boost::json::object> get_tier_recovery(const RouteRequest&, tiers::Mover&) {
  co_return error(Errc::not_implemented);
}

}  // namespace firn::server
