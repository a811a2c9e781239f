#include "firn/admin/admin_api.h"

#include <boost/asio/co_spawn.hpp>
#include <boost/asio/use_awaitable.hpp>
#include <boost/json/serialize.hpp>
#include <utility>

#include "firn/node/cluster.h"
#include "firn/node/node.h"
#include "on_demand_jobs.h"
#include "route_table.h"

namespace firn::server {
namespace {

constexpr unsigned kMisdirected = 421;

/// This node's number and address, for a client that must reach it again through a load balancer.
boost::json::object served_by(const Cluster& cluster) {
  const auto address = cluster.roster().find(cluster.own());
  return {{"node", cluster.own().value},
          {"address", address ? address->host + ":" + std::to_string(address->port) : ""}};
}

Task<gateway::AdminReply> dispatch(Node& node, OnDemandJobs& jobs, const MountedServices& mounted,
                                   gateway::AdminRequest message) {
  auto match = find_route(message.method, message.path);
  if (!match) {
    co_return client_error(Errc::not_implemented,
                           "Unknown admin request: " + message.method + " " + message.path + ".");
  }
  const RouteRequest request{std::move(message), std::move(match->path), match->route->action};
  CO_TRY(co_await check_resource(request, match->route->resource));
  const Cluster* const cluster = node.cluster();
  const std::string wanted = cluster != nullptr ? request.http.parameter("on-node") : "";
  if (!wanted.empty() && wanted != "any" && wanted != std::to_string(cluster->own().value)) {
    const boost::json::object other{{"served_by", served_by(*cluster)}};
    co_return gateway::AdminReply{kMisdirected, boost::json::serialize(other) + "\n"};
  }
  const RouteContext context{node, jobs, request, mounted};
  CO_TRY_LET(auto content, co_await match->route->handler(context));
  if (!wanted.empty()) content["served_by"] = served_by(*cluster);
  co_return gateway::AdminReply{match->route->status, boost::json::serialize(content) + "\n"};
}

}  // namespace

AdminApi::AdminApi(Node& node) : node_(node), jobs_(std::make_unique<OnDemandJobs>(node.runtime())) {}

AdminApi::~AdminApi() = default;

std::string_view AdminApi::action(std::string_view method, std::string_view path) const {
  const auto match = find_route(method, path);
  return match ? match->route->action : AdminHandler::action(method, path);
}

Task<gateway::AdminReply> AdminApi::handle(gateway::AdminRequest request) {
  // Jobs, drives and the cluster map belong to io thread 0.
  auto reply = co_await boost::asio::co_spawn(
      node_.runtime().io(0), dispatch(node_, *jobs_, *mounted_, std::move(request)), boost::asio::use_awaitable);
  if (reply || reply.error().detail.empty()) co_return reply;
  Error failure = reply.error();
  failure.message = describe_failure(failure);
  co_return failure;
}

boost::asio::awaitable<void> AdminApi::close() { return jobs_->close(); }

}  // namespace firn::server
