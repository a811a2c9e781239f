// `firn table`. The work is done by iceberg::TableCommands.
#include <boost/json/object.hpp>
#include <functional>
#include <string>
#include <string_view>

#include "firn/iceberg/table_commands.h"
#include "firn/identity/decision.h"
#include "route.h"

namespace firn::server {
namespace {

using iceberg::TableCommands;
using JsonTask = Task<boost::json::object>;

TableCommands::Settings parameters_except(const RouteRequest& request, std::string_view excluded) {
  TableCommands::Settings others = request.http.parameters;
  std::erase_if(others, [&](const auto& each) { return each.first == excluded; });
  return others;
}

Task<> may_delete_below(gateway::Access* access, std::string_view bucket, std::string_view prefix) {
  gateway::TextPairs context;
  context.emplace_back(identity::kEveryKeyBelow, "true");
  const gateway::Resource resource{.bucket = bucket, .name = prefix, .context = &context};
  co_return co_await access->check("s3:DeleteObject", resource);
}

}  // namespace

JsonTask list_tables(const RouteRequest& request, TableCommands& tables) {
  return tables.list(request.http.parameter("warehouse"), request.http.parameter("after"));
}

JsonTask show_table(const RouteRequest& request, TableCommands& tables) {
  return tables.show(request.http.parameter("table"));
}

JsonTask get_table_history(const RouteRequest& request, TableCommands& tables) {
  return tables.history(request.http.parameter("table"));
}

JsonTask get_table_trash(const RouteRequest& request, TableCommands& tables) {
  return tables.trash(request.http.parameter("table"));
}

JsonTask get_table_contents(const RouteRequest& request, TableCommands& tables) {
  return tables.contents(request.http.parameter("table"), parameters_except(request, "table"));
}

JsonTask get_table_policy(const RouteRequest& request, TableCommands& tables) {
  return tables.policy(request.http.parameter("target"), {}, nullptr);
}

JsonTask set_table_policy(const RouteRequest& request, TableCommands& tables) {
  return tables.policy(request.http.parameter("target"), parameters_except(request, "target"),
                       std::bind_front(may_delete_below, request.http.access));
}

/// The last segment of the path names the job.
JsonTask request_table_job(const RouteRequest& request, TableCommands& tables) {
  const std::string_view path = request.http.path;
  return tables.request_job(path.substr(path.rfind('/') + 1), request.http.parameter("table"),
                            parameters_except(request, "table"));
}

JsonTask get_table_request(const RouteRequest& request, TableCommands& tables) {
  return tables.find_request(request.path.name);
}

JsonTask set_table_guard(const RouteRequest& request, TableCommands& tables) {
  const std::string state = request.http.parameter("state");
  if (state != "on" && state != "off") co_return client_error(Errc::invalid_argument, "state must be on or off.");
  co_return co_await tables.set_guard(request.http.parameter("table"), state == "on");
}

JsonTask hold_table(const RouteRequest& request, TableCommands& tables) {
  return tables.hold(request.http.parameter("table"), request.http.parameter("name"), request.http.parameter("for"));
}

JsonTask repair_table_times(const RouteRequest& request, TableCommands& tables) {
  const std::string dry_run = request.http.parameter("dry_run");
  return tables.repair_times(request.http.parameter("target"), !dry_run.empty() && dry_run != "false");
}

JsonTask list_dropped_tables(const RouteRequest& request, TableCommands& tables) {
  return tables.dropped().list(request.http.parameter("warehouse"));
}

JsonTask undrop_table(const RouteRequest& request, TableCommands& tables) {
  return tables.dropped().undrop(request.http.parameter("table"), request.http.parameter("id"),
                                 request.http.parameter("as"));
}

JsonTask forget_table(const RouteRequest& request, TableCommands& tables) {
  return tables.dropped().forget(request.http.parameter("table"), request.http.parameter("id"));
}

}  // namespace firn::server
