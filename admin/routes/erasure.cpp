// Comparing erasure codings, and changing that of a cluster.
#include <boost/json/array.hpp>
#include <boost/json/object.hpp>

#include "firn/base/log.h"
#include "firn/base/refusal.h"
#include "firn/base/try.h"
#include "firn/cluster/rebalance/codings.h"
#include "firn/config/config.h"
#include "firn/node/services.h"
#include "firn/placement/map_change.h"
#include "route.h"

namespace firn::server {
namespace {

/// This node's copy of the map may be behind a change that another node has just made.
Task<metadata::MapRecord> read_current_map(const NodeServices& node) {
  if (node.cluster == nullptr) {
    co_return denial("A standalone server keeps the erasure coding of its first start. Only a cluster can change it.");
  }
  CO_TRY_LET(metadata::MapRecord map, co_await node.metadata.cluster_map());
  co_return map;
}

boost::json::object forecast_json(const CodingForecast& forecast) {
  boost::json::object json{{"erasure", config::to_string(forecast.shape)},
                           {"usable_bytes", forecast.usable_bytes},
                           {"drive_failures", forecast.tolerates.drives},
                           {"node_failures", forecast.tolerates.nodes},
                           {"zone_failures", forecast.tolerates.zones},
                           {"with_a_node_down", nullptr},
                           {"small_object_bytes", forecast.small_object_bytes},
                           {"nodes_needed", nodes_needed(forecast.shape)},
                           {"obstacle", forecast.obstacle},
                           {"drawbacks", boost::json::array(forecast.drawbacks.begin(), forecast.drawbacks.end())}};
  if (forecast.with_a_node_down) json["with_a_node_down"] = config::to_string(*forecast.with_a_node_down);
  return json;
}

}  // namespace

Task<boost::json::object> plan_erasure(const RouteRequest& request, const NodeServices& node) {
  CO_TRY_LET(const metadata::MapRecord map, co_await read_current_map(node));
  std::vector<CodingForecast> forecasts;
  if (const std::string asked = request.http.parameter("coding"); asked.empty()) {
    forecasts = forecast_usual_codings(map);
  } else {
    CO_TRY_LET(const erasure::Shape shape, config::parse_shape(asked));
    forecasts.push_back(forecast_coding(map, shape_of(map)));
    if (shape != shape_of(map)) forecasts.push_back(forecast_coding(map, shape));
  }
  boost::json::array codings;
  for (const CodingForecast& forecast : forecasts) codings.push_back(forecast_json(forecast));
  const Tolerance metadata = metadata_tolerance(map);
  co_return boost::json::object{{"erasure", config::to_string(shape_of(map))},
                                {"zones", zones_of(map).size()},
                                {"metadata_drive_failures", metadata.drives},
                                {"metadata_node_failures", metadata.nodes},
                                {"codings", std::move(codings)}};
}

Task<boost::json::object> set_erasure(const RouteRequest& request, const NodeServices& node) {
  CO_TRY_LET(const erasure::Shape shape, config::parse_shape(request.http.parameter("coding")));
  CO_TRY_LET(const metadata::MapRecord before, co_await read_current_map(node));
  node.keeper.note(before);
  CO_TRY(co_await check_reconciled(node));
  const CodingRequest change{.shape = shape,
                             .force = request.http.parameter("force") == "1",
                             .feature_level = node.metadata.applied_feature_level()};
  CO_TRY(co_await change_coding(node.keeper, change));
  if (shape != shape_of(before)) log::info("new objects get erasure coding {}", config::to_string(shape));
  co_return boost::json::object{{"erasure", config::to_string(shape)},
                                {"previous", config::to_string(shape_of(before))},
                                {"first", config::to_string(node.local_drives.plan().shape)},
                                {"nodes_needed", nodes_needed(node.keeper.current())},
                                {"nodes_needed_before", nodes_needed(before)}};
}

}  // namespace firn::server
