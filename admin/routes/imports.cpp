#include "route_table.h"

namespace firn::server {

// SKELETON
Task<boost::json::object> get_import(const RouteRequest&, importing::Importer&) { co_return Errc::not_implemented; }
Task<boost::json::object> start_import(const RouteRequest&, importing::Importer&) { co_return Errc::not_implemented; }
Task<boost::json::object> cancel_import(const RouteRequest&, importing::Importer&) { co_return Errc::not_implemented; }

}  // namespace firn::server
