#include "firn/admin/startup_api.h"

#include <boost/asio/co_spawn.hpp>
#include <boost/asio/use_awaitable.hpp>
#include <boost/json/object.hpp>
#include <boost/json/serialize.hpp>
#include <utility>

#include "firn/node/node.h"
#include "route.h"

namespace firn::server {

Task<boost::json::object> init_cluster(Cluster*);
Task<boost::json::object> survey_recovery(Node&);
Task<boost::json::object> begin_recovery(const RouteRequest&, Node&);

namespace {

Task<boost::json::object> dispatch_at_startup(Node& node, RouteRequest request) {
  const gateway::AdminRequest& http = request.http;
  if (node.cluster() != nullptr && http.method == "POST" && http.path == "init") {
    co_return co_await init_cluster(node.cluster());
  }
  if (http.path == "recovery" && http.method == "GET") co_return co_await survey_recovery(node);
  if (http.path == "recovery" && http.method == "POST") co_return co_await begin_recovery(request, node);
  co_return Errc::not_implemented;
}

}  // namespace

Task<gateway::AdminReply> StartupApi::handle(gateway::AdminRequest request) {
  CO_TRY_LET(const auto content,
             co_await boost::asio::co_spawn(node_.runtime().io(0), dispatch_at_startup(node_, {std::move(request), {}}),
                                            boost::asio::use_awaitable));
  co_return gateway::AdminReply{.json = boost::json::serialize(content) + "\n"};
}

}  // namespace firn::server
