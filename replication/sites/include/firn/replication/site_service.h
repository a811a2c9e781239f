#pragma once

#include <memory>

#include "firn/gateway/service.h"
#include "firn/replication/calls.h"

namespace firn::replication {

/// Serves `calls` below /firn/site/v1/ to the members of this site's set.
class SiteService final : public gateway::Service {
 public:
  SiteService(const Services& services, const Calls& calls);
  ~SiteService() override;

  gateway::Mount mount();
  Result<gateway::ServiceRoute> route(const gateway::ServiceRequest& request) const override;
  Task<gateway::ServiceResponse> handle(const gateway::ServiceRequest& request,
                                        const gateway::ServiceRoute& route) override;

 private:
  struct State;
  std::unique_ptr<State> state_;
};

}  // namespace firn::replication
