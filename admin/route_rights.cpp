#include "route_rights.h"

#include <utility>

#include "firn/base/try.h"
#include "firn/gateway/table_files.h"
#include "firn/gateway/table_targets.h"

namespace firn::server {

Task<> check_resource(const RouteRequest& request, RouteResource resource) {
  if (resource == RouteResource::server || resource == RouteResource::handler) co_return Unit{};
  iceberg::QualifiedName named{.scope = request.path.name};
  if (resource == RouteResource::table) {
    CO_TRY_LET(named, iceberg::parse_qualified_name(request.http.parameter("table")));
  } else if (resource == RouteResource::target) {
    CO_TRY_LET(named, iceberg::parse_target(request.http.parameter("target")));
    if (request.http.method != "GET") co_return co_await check_whole(*request.http.access, request.action, named);
  }
  co_return co_await gateway::check_target(*request.http.access, request.action, named.scope, named.name);
}

Task<> check_whole(gateway::Access& access, std::string_view action, iceberg::QualifiedName target) {
  return gateway::check_whole_target(access, action, std::move(target.scope), std::move(target.name));
}

Task<> check_part_of(const RouteRequest& request, std::string bucket) {
  if (bucket.empty()) co_return Unit{};
  const gateway::Resource tables{.bucket = bucket, .name = "table/", .any_key = true};
  co_return co_await request.http.access->check(request.action, tables);
}

bool is_platform_wide(const RouteRequest& request) {
  return request.http.access->check_policies(request.action, {}).has_value();
}

Task<bool> RowRights::allows(iceberg::QualifiedName row, std::string_view action) {
  if (request_.http.is_unfiltered) co_return true;
  if (loaded_.insert(row.scope).second) {
    const Result<> loaded = co_await check_part_of(request_, row.scope);
    if (loaded.code() != Errc::access_denied) CO_TRY(loaded);
  }
  const std::string name = gateway::resource_name(row.name);
  const gateway::Resource resource{.bucket = row.scope, .name = name};
  co_return request_.http.access->check_policies(action.empty() ? request_.action : action, resource).has_value();
}

}  // namespace firn::server
