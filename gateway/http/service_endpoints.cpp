#include "http/service_endpoints.h"

#include <algorithm>
#include <array>
#include <boost/beast/core/string.hpp>
#include <string>
#include <utility>

#include "firn/base/digest.h"
#include "firn/gateway/scrape.h"
#include "firn/gateway/site_relay.h"
#include "http/server_context.h"

namespace firn::gateway {
namespace {

constexpr unsigned kPreconditionFailed = 412;
constexpr unsigned kUnavailable = 503;
constexpr const char* kServerStatus = "X-Minio-Server-Status";
constexpr std::string_view kBearer = "Bearer ";
constexpr auto kProbePaths =
    std::to_array<std::string_view>({"/firn/health/live", "/firn/health/ready", "/minio/health/live",
                                     "/minio/health/ready", "/minio/health/cluster", "/minio/health/cluster/read"});

bool is_get_or_head(const Request& request) { return request.method == Verb::get || request.method == Verb::head; }

/// No buckets of these names are made (objects::check_bucket_name).
bool names_reserved_bucket(const Request& request) { return request.bucket == "firn" || request.bucket == "minio"; }

bool is_signed(const Request& request) {
  return request.headers->count(boost::beast::http::field::authorization) > 0 || request.query.has("X-Amz-Signature") ||
         request.query.has("Signature");
}

bool is_true(const ServiceRequest& request, std::string_view name) {
  const std::string* const value = request.parameter(name);
  return value != nullptr && boost::beast::iequals(*value, "true");
}

ServiceResponse offline(unsigned status) {
  return {.status = status, .headers = {{kServerStatus, std::string(kServerOffline)}}, .body = {}};
}

ServiceResponse cluster_response(const ClusterProbe& probe, const ClusterHealth& health) {
  ServiceResponse response;
  TextPairs& headers = response.headers;
  if (!health.healthy) response.status = probe.maintenance ? kPreconditionFailed : kUnavailable;
  headers.emplace_back(probe.read ? "X-Minio-Read-Quorum" : "X-Minio-Write-Quorum", std::to_string(health.quorum));
  // MinIO sends "true" only until it has loaded its parity setting. Firn has read it from the drives by this point.
  headers.emplace_back("X-Minio-Storage-Class-Defaults", "false");
  if (health.healing_drives > 0) headers.emplace_back("X-Minio-Healing-Drives", std::to_string(health.healing_drives));
  if (!health.server_status.empty()) headers.emplace_back(kServerStatus, health.server_status);
  return response;
}

class HealthService final : public Service {
 public:
  explicit HealthService(const ServerContext& context) : context_(context) {}

  Result<ServiceRoute> route(const ServiceRequest& /*request*/) const override {
    return ServiceRoute{.operation = "Health", .is_public = true};
  }

  Task<ServiceResponse> handle(const ServiceRequest& request, const ServiceRoute& /*route*/) override {
    if (request.path == "/ready") {
      const bool holds_rollout = is_true(request, "settled") && !context_.health.settled();
      co_return context_.health.ready() && !holds_rollout ? ServiceResponse{} : offline(kUnavailable);
    }
    const bool serving = context_.serving.load();
    if (request.path == "/live") co_return serving ? ServiceResponse{} : offline(200);
    if (!serving) co_return offline(kUnavailable);
    if (request.path == "/writer") {
      if (!context_.health.ready()) co_return offline(kUnavailable);
      const std::string* const parameter = request.parameter("bucket");
      const std::string bucket = parameter != nullptr ? *parameter : std::string();
      Result<bool> writes = true;
      if (context_.relay != nullptr) writes = co_await context_.relay->writes(bucket);
      co_return writes.value_or(false) ? ServiceResponse{} : ServiceResponse{.status = kUnavailable};
    }
    const ClusterProbe probe{.read = request.path == "/cluster/read",
                             .maintenance = is_true(request, "maintenance"),
                             .distributed = is_true(request, "distributed")};
    const ClusterHealth health = co_await context_.health.cluster(probe);
    co_return cluster_response(probe, health);
  }

 private:
  const ServerContext& context_;
};

class MetricsService final : public Service {
 public:
  explicit MetricsService(const ServerContext& context) : context_(context) {}

  Result<ServiceRoute> route(const ServiceRequest& request) const override {
    return scrape_route(request, context_.options.metrics_public, context_.options.metrics_token);
  }

  Task<ServiceResponse> handle(const ServiceRequest& /*request*/, const ServiceRoute& /*route*/) override {
    co_return scrape_response(context_.metrics.text());
  }

 private:
  const ServerContext& context_;
};

bool has_bearer_token(const ServiceRequest& request, std::string_view token) {
  const std::string* const authorization = request.header("authorization");
  if (token.empty() || !authorization || !authorization->starts_with(kBearer)) return false;
  // Hashes have one length, so not even the token's length shows in the time.
  return equal_in_constant_time(sha256(as_bytes(std::string_view(*authorization).substr(kBearer.size()))),
                                sha256(as_bytes(token)));
}

}  // namespace

ServiceRoute scrape_route(const ServiceRequest& request, bool metrics_public, std::string_view metrics_token) {
  return {.operation = "Metrics",
          .action = kScrapeAction,
          .is_public = metrics_public || has_bearer_token(request, metrics_token)};
}

ServiceResponse scrape_response(std::string text) {
  ServiceResponse response;
  response.headers.emplace_back("Content-Type", "text/plain; version=0.0.4; charset=utf-8");
  response.body = std::move(text);
  return response;
}

bool is_health_probe(const Request& request) {
  if (request.raw_path == "/firn/health/writer") return is_get_or_head(request) && names_reserved_bucket(request);
  return std::ranges::find(kProbePaths, request.raw_path) != kProbePaths.end() && is_get_or_head(request) &&
         (names_reserved_bucket(request) || !is_signed(request));
}

std::unique_ptr<Service> make_health_service(const ServerContext& context) {
  return std::make_unique<HealthService>(context);
}

bool is_metrics_request(const Request& request) {
  return request.raw_path == "/firn/metrics" && is_get_or_head(request) && names_reserved_bucket(request);
}

std::unique_ptr<Service> make_metrics_service(const ServerContext& context) {
  return std::make_unique<MetricsService>(context);
}

}  // namespace firn::gateway
