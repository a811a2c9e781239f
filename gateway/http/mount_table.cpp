#include "http/mount_table.h"

#include <utility>

#include "firn/base/assert.h"
#include "http/service_endpoints.h"

namespace firn::gateway {
namespace {

bool is_below(std::string_view path, std::string_view prefix) {
  return path.starts_with(prefix) && (path.size() == prefix.size() || path[prefix.size()] == '/');
}

/// Whether a virtual-hosted request addresses an object whose key begins like the mount's prefix.
bool addresses_object(const Request& request) {
  if (request.method == Verb::options || request.query.has("X-Amz-Signature") || request.query.has("Signature")) {
    return true;
  }
  const std::string_view authorization = request.header("Authorization");
  return authorization.starts_with("AWS ") || authorization.find("/s3/aws4_request") != std::string_view::npos;
}

bool is_query_api_request(const Request& request) {
  return request.raw_path == "/" && (request.method == Verb::post || request.query.has("Action"));
}

}  // namespace

MountTable::MountTable(const ServerContext& context)
    : health_(make_health_service(context)), metrics_(make_metrics_service(context)) {
  built_in_ = {
      {{.prefix = "/minio/health", .service = health_.get()}, is_health_probe},
      {{.prefix = "/firn/health", .service = health_.get()}, is_health_probe},
      {{.prefix = "/firn/metrics", .service = metrics_.get()}, is_metrics_request},
  };
}

void MountTable::add(Mount mount, Filter filter) {
  if (mount.authentication == Authentication::query_api) {
    FIRN_ASSERT(mount.prefix.empty() && mount.service != nullptr);
    query_api_ = std::move(mount);
    return;
  }
  FIRN_ASSERT(mount.prefix.starts_with('/') && !mount.prefix.ends_with('/') && mount.service != nullptr);
  added_.push_back({std::move(mount), filter});
}

const Mount* MountTable::find(const Request& request, bool virtual_hosted, bool serving) const {
  const Mount* const built_in = find_in(built_in_, request, virtual_hosted);
  if (built_in != nullptr || !serving) return built_in;
  if (query_api_ && !virtual_hosted && is_query_api_request(request)) return &*query_api_;
  return find_in(added_, request, virtual_hosted);
}

const Mount* MountTable::find_in(const std::vector<Row>& rows, const Request& request, bool virtual_hosted) {
  // Comparing one byte first saves most S3 requests a call to memcmp for each row.
  const char first = request.raw_path.size() > 1 ? request.raw_path[1] : '\0';
  for (const Row& row : rows) {
    if (row.mount.prefix[1] != first || !is_below(request.raw_path, row.mount.prefix)) continue;
    if (row.filter != nullptr ? row.filter(request) : !(virtual_hosted && addresses_object(request))) return &row.mount;
  }
  return nullptr;
}

}  // namespace firn::gateway
