#include "http/service_endpoints.h"

#include <boost/beast/core/string.hpp>
#include <string>

#include "firn/base/digest.h"

namespace firn::gateway {
namespace {

constexpr unsigned kPreconditionFailed = 412;
constexpr unsigned kUnavailable = 503;
constexpr std::string_view kHealthOperation = "Health";
constexpr const char* kServerStatus = "X-Minio-Server-Status";

bool is_get_or_head(const Request& request) { return request.method == Verb::get || request.method == Verb::head; }

/// No buckets of these names are made (objects::check_bucket_name).
bool names_reserved_bucket(const Request& request) { return request.bucket == "firn" || request.bucket == "minio"; }

bool is_signed(const Request& request) {
  return request.headers->count(boost::beast::http::field::authorization) > 0 || request.query.has("X-Amz-Signature") ||
         request.query.has("Signature");
}

/// The rest of the path of a health probe, such as "live". Empty for any other request.
std::string_view probe_name(const Request& request, std::string_view prefix) {
  const std::string_view path = request.raw_path;
  if (!path.starts_with(prefix) || !is_get_or_head(request)) return {};
  if (!names_reserved_bucket(request) && is_signed(request)) return {};
  return path.substr(prefix.size());
}

bool is_true(const Query& query, std::string_view name) {
  const std::string* const value = query.find(name);
  return value != nullptr && boost::beast::iequals(*value, "true");
}

constexpr std::string_view kMinioHealth = "/minio/health/";
constexpr std::string_view kFirnHealth = "/firn/health/";
constexpr std::string_view kMetricsPath = "/firn/metrics";
constexpr std::string_view kBearer = "Bearer ";

bool may_read_metrics(const ServerContext& context, const Fields& headers) {
  if (context.options.metrics_public) return true;
  if (context.options.metrics_token.empty()) return false;
  const auto value = headers[boost::beast::http::field::authorization];
  const std::string_view authorization(value.data(), value.size());
  if (!authorization.starts_with(kBearer)) return false;
  // Hashes have one length, so not even the token's length shows in the time.
  return equal_in_constant_time(sha256(as_bytes(authorization.substr(kBearer.size()))),
                                sha256(as_bytes(context.options.metrics_token)));
}

ServiceReply metrics_reply(const ServerContext& context, const Request& request) {
  ServiceReply answer{.operation = "Metrics", .reply = {}};
  if (!may_read_metrics(context, *request.headers)) {
    answer.reply = context.protocol.error_reply(client_error(Errc::access_denied, "Access Denied"), request);
    return answer;
  }
  answer.reply.add("Content-Type", "text/plain; version=0.0.4; charset=utf-8");
  answer.reply.content = context.metrics.text();
  return answer;
}

}  // namespace

std::optional<ServiceReply> service_reply(const ServerContext& context, const Request& request) {
  if (request.raw_path == kMetricsPath && is_get_or_head(request) && names_reserved_bucket(request)) {
    return metrics_reply(context, request);
  }
  std::string_view name = probe_name(request, kMinioHealth);
  if (name.empty()) name = probe_name(request, kFirnHealth);
  if (name != "live" && name != "ready") return std::nullopt;
  ServiceReply answer{.operation = kHealthOperation, .reply = {}};
  if (name == "live") {
    if (!context.serving.load()) answer.reply.add(kServerStatus, std::string(kServerOffline));
  } else if (!context.health.ready()) {
    answer.reply.status = kUnavailable;
    answer.reply.add(kServerStatus, std::string(kServerOffline));
  }
  return answer;
}

std::optional<ClusterProbe> cluster_probe(const Request& request) {
  const std::string_view name = probe_name(request, kMinioHealth);
  if (name != "cluster" && name != "cluster/read") return std::nullopt;
  return ClusterProbe{.read = name == "cluster/read",
                      .maintenance = is_true(request.query, "maintenance"),
                      .distributed = is_true(request.query, "distributed")};
}

boost::asio::awaitable<ServiceReply> cluster_probe_reply(const ServerContext& context, ClusterProbe probe) {
  ServiceReply answer{.operation = kHealthOperation, .reply = {}};
  Reply& reply = answer.reply;
  if (!context.serving.load()) {
    reply.status = kUnavailable;
    reply.add(kServerStatus, std::string(kServerOffline));
    co_return answer;
  }
  const ClusterHealth health = co_await context.health.cluster(probe);
  if (!health.healthy) reply.status = probe.maintenance ? kPreconditionFailed : kUnavailable;
  reply.add(probe.read ? "X-Minio-Read-Quorum" : "X-Minio-Write-Quorum", std::to_string(health.quorum));
  // MinIO sends "true" only until it has loaded its parity setting. Firn has read it from the drives by this point.
  reply.add("X-Minio-Storage-Class-Defaults", "false");
  if (health.healing_drives > 0) reply.add("X-Minio-Healing-Drives", std::to_string(health.healing_drives));
  if (!health.server_status.empty()) reply.add(kServerStatus, std::string(health.server_status));
  co_return answer;
}

}  // namespace firn::gateway
