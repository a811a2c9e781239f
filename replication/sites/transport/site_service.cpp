#include "firn/replication/site_service.h"

namespace firn::replication {

// SKELETON
gateway::Mount SiteService::mount() { return {.prefix = "/_site", .service = this}; }
Result<gateway::ServiceRoute> SiteService::route(const gateway::ServiceRequest&) const { return Errc::not_implemented; }
Task<gateway::ServiceResponse> SiteService::handle(const gateway::ServiceRequest&, const gateway::ServiceRoute&) {
  co_return Errc::not_implemented;
}

}  // namespace firn::replication
