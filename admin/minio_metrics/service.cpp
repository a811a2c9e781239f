#include <boost/asio/co_spawn.hpp>
#include <boost/asio/use_awaitable.hpp>
#include <functional>
#include <optional>
#include <utility>

#include "firn/admin/minio_metrics.h"
#include "firn/admin/status_watch.h"
#include "firn/base/runtime.h"
#include "firn/gateway/scrape.h"
#include "minio_metrics/samples.h"

namespace firn::server {
namespace {

using minio_metrics::Page;

boost::asio::awaitable<ClusterSummary> copy_summary(const StatusWatch& watch) { co_return watch.summary(); }

}  // namespace

MinioMetricsService::MinioMetricsService(Runtime& runtime, const StatusWatch& watch, Version version, Options options)
    : runtime_(runtime), watch_(watch), version_(version), options_(std::move(options)) {}

gateway::Mount MinioMetricsService::mount() {
  return {.prefix = version_ == Version::v2 ? "/minio/v2/metrics" : "/minio/metrics/v3", .service = this};
}

Result<gateway::ServiceRoute> MinioMetricsService::route(const gateway::ServiceRequest& request) const {
  // Public metrics do not disclose the names of buckets.
  const bool is_about_buckets =
      request.path.starts_with("/bucket") || request.path.starts_with("/cluster/usage/buckets");
  return gateway::scrape_route(request, options_.metrics_public && !is_about_buckets, options_.metrics_token);
}

Task<gateway::ServiceResponse> MinioMetricsService::handle(const gateway::ServiceRequest& request,
                                                           const gateway::ServiceRoute& route) {
  if (request.method != "GET" && request.method != "HEAD") co_return Errc::method_not_allowed;
  std::optional<Page> page =
      (version_ == Version::v2 ? Page::version_2 : Page::version_3)(request.path, options_.server);
  if (!page || request.parameter("list") != nullptr) {
    co_return client_error(Errc::not_implemented,
                           "Firn does not have these MinIO metrics. Its own are at /firn/metrics.");
  }
  ClusterSummary summary =
      co_await boost::asio::co_spawn(runtime_.io(0), copy_summary(watch_), boost::asio::use_awaitable);
  const bool is_anonymous = route.is_public && !gateway::scrape_route(request, false, options_.metrics_token).is_public;
  if (is_anonymous && summary.usage) summary.usage->listed_buckets.clear();
  const std::function<Result<std::string>()> render = [&]() -> Result<std::string> {
    add_summary(*page, summary);
    add_traffic(*page, gateway::s3_traffic().read());
    if (options_.uses_vault) add_vault_requests(*page);
    add_process(*page);
    add_machine(*page);
    return page->text();
  };
  CO_TRY_LET(std::string text, co_await run_blocking(runtime_, render));
  co_return gateway::scrape_response(std::move(text));
}

}  // namespace firn::server
