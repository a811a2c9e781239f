#include <boost/json/array.hpp>
#include <boost/json/object.hpp>
#include <chrono>
#include <string>
#include <utility>

#include "firn/base/time_formats.h"
#include "firn/config/quantities.h"
#include "firn/gateway/request_feed.h"
#include "firn/node/cluster.h"
#include "route.h"
#include "routes/peers.h"

namespace firn::server {
namespace {

constexpr std::size_t kWatchNameBytesMax = 64;

boost::json::object live_request_json(const gateway::LiveRequest& request) {
  boost::json::object row{{"time", rfc3339(request.time)},
                          {"request_id", request.request_id},
                          {"operation", request.operation},
                          {"method", request.method},
                          {"path", request.path},
                          {"access_key", request.access_key},
                          {"source_address", request.source_address},
                          {"user_agent", request.user_agent},
                          {"status", request.status},
                          {"error_code", request.error_code},
                          {"received_bytes", request.received_bytes},
                          {"sent_bytes", request.sent_bytes},
                          {"duration_us", request.duration / std::chrono::microseconds(1)}};
  if (!request.trace_id.empty()) row["trace_id"] = request.trace_id;
  return row;
}

}  // namespace

Task<boost::json::object> poll_requests(const RouteRequest& request, Cluster* cluster) {
  const std::string watch = request.http.parameter("watch");
  if (watch.empty() || watch.size() > kWatchNameBytesMax) {
    co_return client_error(Errc::invalid_argument, "watch must be a random text of up to 64 bytes.");
  }
  const auto duration_min = config::parse_go_duration(request.http.parameter("slower_than", "0"));
  if (!duration_min) co_return client_error(Errc::invalid_argument, "slower_than must be a duration such as 250ms.");
  const gateway::RequestFeed::Filter filter{.internal = request.http.parameter("internal") == "true",
                                            .only_errors = request.http.parameter("errors") == "true",
                                            .duration_min = *duration_min};
  CO_TRY_LET(const auto page, gateway::request_feed().poll(request.http.identity.access_key + ' ' + watch, filter));
  boost::json::array rows;
  for (const gateway::LiveRequest& each : page.requests) rows.push_back(live_request_json(each));
  boost::json::object result;
  result["requests"] = std::move(rows);
  result["missed"] = page.missed;
  result["started"] = page.is_first;
  if (cluster == nullptr) co_return result;
  result["node"] = cluster->own().value;
  result["peers"] = peers_of(*cluster);
  co_return result;
}

}  // namespace firn::server
