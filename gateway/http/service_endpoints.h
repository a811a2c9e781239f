#pragma once

#include <memory>

#include "firn/gateway/service.h"
#include "s3/request.h"

namespace firn::gateway {

struct ServerContext;

/// Whether it is a GET or HEAD of Firn's or MinIO's liveness, readiness or cluster probe.
///
/// These exact paths take precedence over keys of buckets named "firn" and "minio". If the Host header names a bucket,
/// only an unsigned request is a probe: a signed one reads the object with that key.
bool is_health_probe(const Request& request);
/// Responds to the probes: anonymous, no body.
std::unique_ptr<Service> make_health_service(const ServerContext& context);

bool is_metrics_request(const Request& request);
/// Responds to /firn/metrics, for the callers that `scrape_route` admits.
std::unique_ptr<Service> make_metrics_service(const ServerContext& context);

}  // namespace firn::gateway
