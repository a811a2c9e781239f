#pragma once

#include <cstdint>
#include <string>

#include "firn/gateway/service.h"

namespace firn {
class Runtime;
}

namespace firn::server {

class StatusWatch;

/// Serves /minio/v2/metrics or /minio/metrics/v3 under MinIO's names, for the values that mean the same in Firn.
/// A node reports the cluster's totals and its own traffic, drives and process. A scrape contacts no other node.
///
/// Threads: any io thread.
class MinioMetricsService final : public gateway::Service {
 public:
  enum class Version : std::uint8_t { v2, v3 };
  struct Options {
    std::string server;  ///< The label of this node: its host and port.
    bool metrics_public = false;
    std::string metrics_token;
    bool uses_vault = false;
  };

  /// `runtime` and `watch` must outlive the requests.
  MinioMetricsService(Runtime& runtime, const StatusWatch& watch, Version version, Options options);

  gateway::Mount mount();
  Result<gateway::ServiceRoute> route(const gateway::ServiceRequest& request) const override;
  Task<gateway::ServiceResponse> handle(const gateway::ServiceRequest& request,
                                        const gateway::ServiceRoute& route) override;

 private:
  Runtime& runtime_;
  const StatusWatch& watch_;
  const Version version_;
  const Options options_;
};

}  // namespace firn::server
