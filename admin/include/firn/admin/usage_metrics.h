#pragma once

#include <string>
#include <utility>

#include "firn/gateway/service.h"

namespace firn::objects {
class Store;
}

namespace firn::server {

/// Serves /firn/metrics/usage: the cluster's usage by account and by bucket tag. Users choose tags, so these series
/// are never public, and are not kept in the process's registry.
///
/// Threads: any io thread.
class UsageMetricsService final : public gateway::Service {
 public:
  UsageMetricsService(objects::Store& store, std::string metrics_token)
      : store_(store), metrics_token_(std::move(metrics_token)) {}

  gateway::Mount mount() { return {.prefix = "/firn/metrics/usage", .service = this}; }
  Result<gateway::ServiceRoute> route(const gateway::ServiceRequest& request) const override;
  Task<gateway::ServiceResponse> handle(const gateway::ServiceRequest& request,
                                        const gateway::ServiceRoute& route) override;

 private:
  objects::Store& store_;
  std::string metrics_token_;
};

}  // namespace firn::server
