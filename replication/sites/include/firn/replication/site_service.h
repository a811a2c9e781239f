#pragma once

#include "firn/gateway/service.h"
#include "firn/replication/calls.h"

namespace firn::replication {

/// Serves `calls` below /firn/site/v1/ to the members of this site's set.
class SiteService final : public gateway::Service {
 public:
  SiteService(const Services& services, const Calls& calls) : services_(services), calls_(calls) {}

  gateway::Mount mount();
  Result<gateway::ServiceRoute> route(const gateway::ServiceRequest& request) const override;
  Task<gateway::ServiceResponse> handle(const gateway::ServiceRequest& request,
                                        const gateway::ServiceRoute& route) override;

 private:
  const Services& services_;
  const Calls& calls_;
};

}  // namespace firn::replication
