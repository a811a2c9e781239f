// Creating a cluster, and declaring the members of a pool.
#include <boost/json/array.hpp>
#include <boost/json/object.hpp>

#include "firn/base/refusal.h"
#include "firn/node/cluster.h"
#include "firn/node/numbers/assignment.h"
#include "firn/node/services.h"
#include "route.h"

namespace firn::server {

Task<boost::json::object> init_cluster(Cluster* cluster) {
  if (cluster == nullptr || cluster->map()) co_return boost::json::object{{"formed", true}};
  cluster->formation().allow_founding();
  co_return boost::json::object{{"formed", false}, {"waits_for", cluster->waits_for()}};
}

Task<boost::json::object> declare_pool(const RouteRequest& request, const NodeServices& node) {
  if (node.cluster == nullptr) co_return denial("This is a standalone server.");
  std::vector<std::string> members;
  for (const auto& [name, value] : request.http.parameters) {
    if (name == "member") members.push_back(value);
  }
  const std::string pool = request.http.parameter("pool");
  if (pool.empty()) co_return client_error(Errc::invalid_argument, "The parameter pool is required.");
  CO_TRY_LET(const auto returning, co_await declare_members(node, pool, std::move(members)));
  co_return boost::json::object{{"returning", boost::json::array(returning.begin(), returning.end())}};
}

}  // namespace firn::server
