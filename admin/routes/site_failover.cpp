#include <array>
#include <boost/json/array.hpp>
#include <boost/json/object.hpp>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "firn/replication/failover.h"
#include "route.h"

namespace firn::server {
namespace {

namespace json = boost::json;

constexpr auto kStates = std::to_array<std::string_view>({"syncing", "catching_up", "handed_over", "done"});

json::array names_json(const std::vector<std::string>& names) { return json::array(names.begin(), names.end()); }

json::value nonzero_time_or_null(UnixMs time_ms) { return time_ms == 0 ? json::value() : json::value(time_ms); }

json::object promoted_bucket_json(const replication::PromotedBucket& bucket) {
  return {{"name", bucket.name},
          {"previous_writer", bucket.writer},
          {"last_change_unix_ms", nonzero_time_or_null(bucket.last_change_ms)},
          {"missing_changes", bucket.missing_changes},
          {"missing_bytes", bucket.missing_bytes},
          {"ahead_site", bucket.ahead_site},
          {"holes", bucket.holes}};
}

json::object peer_json(const replication::PeerContact& peer) {
  return {{"name", peer.name},
          {"reachable", peer.reachable},
          {"previous_writer", peer.is_writer},
          {"informed", peer.informed},
          {"last_contact_unix_ms", nonzero_time_or_null(peer.last_contact_ms)}};
}

}  // namespace

Task<json::object> switch_over(const RouteRequest& request, const replication::Services& services) {
  const replication::Switchover wanted{.target = request.http.parameter("site"),
                                       .bucket = request.http.parameter("bucket"),
                                       .now = request.http.parameter("now") == "true"};
  CO_TRY_LET(const auto progress, co_await replication::advance_switchover(services, wanted));
  co_return json::object{{"site", wanted.target},
                         {"state", kStates.at(static_cast<std::size_t>(progress.state))},
                         {"buckets", progress.buckets},
                         {"writable", progress.writable},
                         {"lag_changes", progress.lag_changes},
                         {"lag_bytes", progress.lag_bytes},
                         {"syncing", names_json(progress.syncing)},
                         {"other_writers", progress.other_writers}};
}

Task<json::object> promote_site(const RouteRequest& request, const replication::Services& services) {
  const bool force = request.http.parameter("force") == "true";
  CO_TRY_LET(const auto report, co_await replication::promote(services, request.http.parameter("bucket"), force));
  json::array buckets, sites;
  for (const replication::PromotedBucket& bucket : report.buckets) buckets.push_back(promoted_bucket_json(bucket));
  for (const replication::PeerContact& peer : report.peers) sites.push_back(peer_json(peer));
  co_return json::object{{"site", report.site},
                         {"promoted", force},
                         {"buckets", std::move(buckets)},
                         {"syncing", names_json(report.syncing)},
                         {"already_writable", report.already_writable},
                         {"sites", std::move(sites)},
                         {"now_unix_ms", system_clock_source().now_unix_ms()}};
}

Task<json::object> resume_site_maintenance(const RouteRequest& request, const replication::Services& services) {
  CO_TRY_LET(const auto resumed, co_await replication::resume_maintenance(services, request.http.parameter("bucket")));
  co_return json::object{{"resumed", names_json(resumed)}};
}

}  // namespace firn::server
