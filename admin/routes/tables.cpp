// `firn table`. The work is done by iceberg::TableCommands.
#include <boost/json/object.hpp>
#include <functional>
#include <string>
#include <string_view>

#include "firn/base/try.h"
#include "firn/gateway/table_files.h"
#include "firn/iceberg/json_shape.h"
#include "firn/iceberg/table_commands.h"
#include "firn/identity/decision.h"
#include "firn/policy/scoped_actions.h"
#include "route.h"
#include "route_rights.h"

namespace firn::server {
namespace {

using iceberg::TableCommands;
using JsonTask = Task<boost::json::object>;

TableCommands::Settings parameters_except(const RouteRequest& request, std::string_view excluded) {
  TableCommands::Settings others = request.http.parameters;
  std::erase_if(others, [&](const auto& each) { return each.first == excluded; });
  return others;
}

Task<> may_delete_below(gateway::Access* access, std::string_view action, std::string_view bucket,
                        std::string_view prefix) {
  gateway::TextPairs context;
  context.emplace_back(identity::kEveryKeyBelow, "true");
  const gateway::Resource resource{.bucket = bucket, .name = prefix, .context = &context};
  co_return co_await access->check(action, resource);
}

/// Keeps the tables that the caller administers. With `names_others`, also the names of those that it may load.
JsonTask visible_tables(const RouteRequest& request, JsonTask listing, bool names_others) {
  CO_TRY(co_await check_part_of(request, request.http.parameter("warehouse")));
  CO_TRY_LET(boost::json::object page, co_await std::move(listing));
  RowRights rights(request);
  boost::json::array visible;
  for (boost::json::value& each : page["tables"].as_array()) {
    boost::json::object& row = each.as_object();
    CO_TRY_LET(const auto name, iceberg::parse_target(iceberg::text(row, "table")));
    CO_TRY_LET(bool is_shown, co_await rights.allows(name));
    if (!is_shown && names_others && iceberg::flag(row, "built_in")) {
      CO_TRY_LET(is_shown, co_await rights.allows(name, policy::kLoadTable));
      row = boost::json::object{{"table", row["table"]}, {"built_in", true}, {"guard", row["guard"]}};
    }
    if (is_shown) visible.push_back(std::move(each));
  }
  if (visible.empty() && request.http.parameter("warehouse").empty() && !is_platform_wide(request)) {
    page.erase("error");
    page.erase("skipped");
  }
  page["tables"] = std::move(visible);
  co_return page;
}

/// As a rename, another name must not give the caller a right to the table.
Task<> check_restored_name(const RouteRequest& request) {
  const std::string table = request.http.parameter("table");
  CO_TRY_LET(iceberg::QualifiedName target, iceberg::parse_qualified_name(table));
  const std::string former = gateway::resource_name(target.name);
  CO_TRY_LET(target.name, iceberg::DroppedTables::restored_name(table, request.http.parameter("as")));
  const std::string name = gateway::resource_name(target.name);
  if (name == former) co_return Unit{};
  CO_TRY(co_await check_whole(*request.http.access, request.action, target));
  const gateway::Resource moved{.bucket = target.scope, .name = name, .renamed_from = former};
  const identity::Principal& caller = *request.http.identity.principal;
  if (caller.subject == identity::Subject::server_root && caller.limits.empty()) co_return Unit{};
  co_return gateway::check_gains_nothing(*request.http.access, moved);
}

}  // namespace

JsonTask list_tables(const RouteRequest& request, TableCommands& tables) {
  return visible_tables(request, tables.list(request.http.parameter("warehouse"), request.http.parameter("after")),
                        true);
}

JsonTask show_table(const RouteRequest& request, TableCommands& tables) {
  return tables.show(request.http.parameter("table"));
}

JsonTask get_table_history(const RouteRequest& request, TableCommands& tables) {
  return tables.history(request.http.parameter("table"));
}

JsonTask get_table_trash(const RouteRequest& request, TableCommands& tables) {
  return tables.trash(request.http.parameter("table"), request.http.parameter("check_undrop") == "true");
}

JsonTask get_table_contents(const RouteRequest& request, TableCommands& tables) {
  return tables.contents(request.http.parameter("table"), parameters_except(request, "table"));
}

JsonTask get_table_policy(const RouteRequest& request, TableCommands& tables) {
  return tables.policy(request.http.parameter("target"), {}, nullptr);
}

JsonTask set_table_policy(const RouteRequest& request, TableCommands& tables) {
  const TableCommands::Settings changes = parameters_except(request, "target");
  if (TableCommands::sets_row_retention(changes)) {
    // The right to set a policy alone must not remove rows.
    CO_TRY_LET(const auto target, iceberg::parse_target(request.http.parameter("target")));
    CO_TRY(co_await check_whole(*request.http.access, policy::kCommitTable, target));
    CO_TRY(co_await check_whole(*request.http.access, policy::kWriteTableData, target));
  }
  co_return co_await tables.policy(request.http.parameter("target"), changes,
                                   std::bind_front(may_delete_below, request.http.access, "s3:DeleteObject"),
                                   std::bind_front(may_delete_below, request.http.access, "s3:DeleteObjectVersion"));
}

/// The last segment of the path names the job.
JsonTask request_table_job(const RouteRequest& request, TableCommands& tables) {
  const std::string_view path = request.http.path;
  return tables.request_job(path.substr(path.rfind('/') + 1), request.http.parameter("table"),
                            parameters_except(request, "table"));
}

JsonTask get_table_request(const RouteRequest& request, TableCommands& tables) {
  CO_TRY_LET(boost::json::object state, co_await tables.find_request(request.path.name));
  CO_TRY_LET(const auto table, iceberg::parse_target(iceberg::text(state, "table")));
  CO_TRY(co_await check_whole(*request.http.access, request.action, table));
  co_return state;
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
  return visible_tables(request, tables.dropped().list(request.http.parameter("warehouse")), false);
}

JsonTask undrop_table(const RouteRequest& request, TableCommands& tables) {
  CO_TRY(co_await check_restored_name(request));
  co_return co_await tables.dropped().undrop(request.http.parameter("table"), request.http.parameter("id"),
                                             request.http.parameter("as"));
}

JsonTask forget_table(const RouteRequest& request, TableCommands& tables) {
  return tables.dropped().forget(request.http.parameter("table"), request.http.parameter("id"));
}

}  // namespace firn::server
