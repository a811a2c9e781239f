#pragma once

#include <optional>

#include "http/server_context.h"
#include "s3/request.h"

namespace firn::gateway {

/// An answer that is not S3's.
struct ServiceReply {
  std::string_view operation;  ///< Its name in metrics and log.
  Reply reply;
};

/// Responds to the liveness and readiness probes (GET and HEAD, anonymous, no body) and to /firn/metrics (with the
/// metrics token, unless public). Returns nothing for any other request.
///
/// These exact paths take precedence over keys of buckets named "firn" and "minio". If the Host header names a bucket,
/// only an unsigned request is a probe: a signed one reads the object with that key.
std::optional<ServiceReply> service_reply(const ServerContext& context, const Request& request);

/// Recognises MinIO's cluster probes, by the same rules.
std::optional<ClusterProbe> cluster_probe(const Request& request);
/// Separate from `service_reply` because it may wait for peers.
boost::asio::awaitable<ServiceReply> cluster_probe_reply(const ServerContext& context, ClusterProbe probe);

}  // namespace firn::gateway
