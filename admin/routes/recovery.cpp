// A node's side of `firn recover`. The first two routes also work while the node waits for its metadata.
#include "firn/node/offline/recovery.h"

#include <fmt/format.h>

#include <algorithm>
#include <boost/json/array.hpp>
#include <boost/json/object.hpp>
#include <functional>

#include "firn/base/refusal.h"
#include "firn/base/runtime.h"
#include "firn/node/cluster.h"
#include "firn/node/drives/drives.h"
#include "firn/node/node.h"
#include "health/monitor.h"
#include "lost_metadata_files.h"
#include "route.h"

namespace firn::server {
namespace {

bool has_metadata_leader(const Node& node) {
  metadata::Node* const metadata = node.opened_metadata();
  return metadata != nullptr && std::ranges::all_of(metadata->groups(), [&](const metadata::Node* group) {
           return !group->status().failed && (node.cluster() == nullptr || group->leader().value != 0);
         });
}

Result<boost::json::object> survey_files(const std::vector<std::filesystem::path>& drives) {
  boost::json::object survey{{"has_metadata", std::ranges::any_of(drives, holds_metadata)}};
  if (const auto mark = RecoveryFiles(drives).read_mark()) {
    const char* const ended = mark->phase == RecoveryMark::Phase::done ? "done" : "failed";
    survey["mark"] = {{"plan", mark->plan},
                      {"role", to_string(mark->role)},
                      {"state", mark->is_pending() ? "pending" : ended},
                      {"failure", mark->failure},
                      {"has_recovered", mark->has_recovered()},
                      {"can_undo", mark->can_undo()}};
  }
  return survey;
}

boost::json::array survey_groups(metadata::Node& metadata) {
  boost::json::array groups;
  for (const metadata::Node* const group : metadata.groups()) {
    boost::json::array voters;
    for (const auto& member : group->members()) {
      if (member.voter) voters.emplace_back(member.node.value);
    }
    const metadata::Node::Status status = group->status();
    groups.push_back(boost::json::object{
        {"last_entry", status.last_index}, {"voters", std::move(voters)}, {"failed", status.failed}});
  }
  return groups;
}

Result<RecoveryMark> requested_mark(const RouteRequest& request) {
  const auto role = parse_role(request.http.parameter("role"));
  if (!role) return role.error();
  RecoveryMark mark{
      .plan = request.http.parameter("plan"), .role = *role, .accepted_ms = system_clock_source().now_unix_ms()};
  if (!is_plan_id(mark.plan))
    return client_error(Errc::invalid_argument, "The plan's id has only the digits 0-9, a-f.");
  return mark;
}

}  // namespace

Task<boost::json::object> survey_recovery(Node& node) {
  const std::function<Result<boost::json::object>()> read = [&node] { return survey_files(node.options().drives); };
  CO_TRY_LET(boost::json::object survey, co_await run_blocking(node.runtime(), read));
  survey["ready"] = node.ready();
  survey["has_leader"] = has_metadata_leader(node);
  if (metadata::Node* const metadata = node.opened_metadata()) {
    survey["history"] = metadata->history();
    survey["groups"] = survey_groups(*metadata);
  }
  const Cluster* const cluster = node.cluster();
  if (cluster == nullptr) co_return survey;
  survey["node"] = cluster->own().value;
  survey["cluster"] = to_string(cluster->numbering().cluster);
  boost::json::array members;
  for (const auto& [number, address] : cluster->roster().addresses()) {
    const bool is_ipv6 = address.host.find(':') != std::string::npos;
    const std::string host = is_ipv6 ? "[" + address.host + "]" : address.host;
    members.push_back(
        boost::json::object{{"node", number.value}, {"address", fmt::format("{}:{}", host, address.port)}});
  }
  survey["members"] = std::move(members);
  co_return survey;
}

Task<boost::json::object> begin_recovery(const RouteRequest& request, Node& node) {
  CO_TRY_LET(RecoveryMark mark, requested_mark(request));
  if (mark.role == RecoveryMark::Role::restore) {
    metadata::Node* const former = node.opened_metadata();
    // A node of a cluster also runs with empty metadata.
    mark.is_undoable = former != nullptr && (node.cluster() == nullptr || former->status().last_index > 0);
  }
  // The leader stops waiting for a silent node, so the node that can undo must not be the only one to keep extents.
  if (mark.role == RecoveryMark::Role::rejoin) mark.is_undoable = request.http.parameter("undoable") == "true";
  const bool replaces = mark.role == RecoveryMark::Role::restore || mark.role == RecoveryMark::Role::undo;
  if (!replaces && (node.cluster() == nullptr || has_metadata_leader(node))) {
    co_return denial("This node's metadata has a leader, so only a backup can replace it.");
  }
  if (!node.state().restarting()) {
    const std::function<Result<>()> store = [&] { return RecoveryFiles(node.options().drives).accept(mark); };
    CO_TRY(co_await run_blocking(node.runtime(), store));
    node.state().restart();
  }
  co_return boost::json::object{{"restarting", true}};
}

Task<boost::json::object> finish_recovery(const RouteRequest& request, Node& node, health::Monitor& health) {
  if (node.state().restarting()) co_return denial("The node is restarting.");
  boost::json::object result;
  if (request.http.parameter("tables") == "true") {
    CO_TRY_LET(result["metadata_files_removed"], co_await remove_lost_metadata_files(node));
  }
  const std::function<Result<>()> finish = [&node] { return RecoveryFiles(node.options().drives).finish(); };
  CO_TRY(co_await run_blocking(node.runtime(), finish));
  node.state().set_keeps_orphans(false);
  node.state().set_keeps_freed(false);
  // Other nodes list the results of this node's last checks.
  co_await health.await_checks(health.refresh());
  co_return result;
}

}  // namespace firn::server
