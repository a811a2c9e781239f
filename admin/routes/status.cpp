#include "status/status.h"

#include <boost/json/array.hpp>
#include <cmath>

#include "firn/admin/traffic_history.h"
#include "firn/backup/service.h"
#include "firn/cluster/recovery/status.h"
#include "firn/node/cluster.h"
#include "firn/node/node.h"
#include "firn/replication/site_admin.h"
#include "route.h"
#include "routes/bucket_backups.h"

namespace firn::server {
namespace {

boost::json::object sample_json(const TrafficHistory::Sample& sample) {
  boost::json::object json{{"end_ms", sample.end_ms},
                           {"duration_ms", sample.duration.count()},
                           {"requests", sample.requests},
                           {"client_errors", sample.client_errors},
                           {"server_errors", sample.server_errors},
                           {"received_bytes", sample.received_bytes},
                           {"sent_bytes", sample.sent_bytes},
                           {"latency_ms", nullptr}};
  if (const auto& latency = sample.latency) {
    const auto ms = [](double seconds) { return std::round(seconds * 1e6) / 1e3; };
    json["latency_ms"] = boost::json::object{
        {"p50", ms(latency->p50_seconds)}, {"p90", ms(latency->p90_seconds)}, {"p99", ms(latency->p99_seconds)}};
  }
  return json;
}

}  // namespace

Task<boost::json::object> get_status(Node& node, health::Monitor& health, backup::Service& backups,
                                     bucket_backup::Backups& bucket_backups, const replication::Services& sites) {
  CO_TRY_LET(auto status, co_await node_status(node, health));
  co_await add_reconciliation(status, node.services().metadata, node.services().keeper.current());
  // Without a leader, another read would only double the wait.
  if (status.contains("why_unknown")) co_return status;
  const auto schedule = co_await backups.status();
  if (const auto known = schedule.value_or(std::nullopt)) status["backup"] = backups.describe(*known);
  if (auto rows = co_await describe_bucket_backups(bucket_backups)) status["bucket_backups"] = *std::move(rows);
  // With `notices` and without `backup`, clients show the metadata backup as off.
  if (schedule) status["notices"].emplace_array();
  if (schedule && !*schedule && node.cluster() != nullptr) {
    status["notices"].as_array().push_back(boost::json::object{
        {"code", "backup_off"},
        {"message", "No metadata backup is scheduled. Without its metadata, the drives are unreadable."},
        {"remedy", "Start every node with --backup-target."}});
  }
  auto site = co_await replication::site_role_json(sites);
  if (site && !site->empty()) status["site"] = *std::move(site);
  co_return status;
}

Task<boost::json::object> get_traffic(const RouteRequest& request, const TrafficHistory& history, Cluster* cluster) {
  std::uint64_t after_ms = 0;
  if (const std::string given = request.http.parameter("after_ms"); !given.empty()) {
    CO_TRY_LET(after_ms, parse_number(given, "after_ms"));
  }
  boost::json::array samples;
  for (const auto& sample : history.samples()) {
    if (static_cast<std::uint64_t>(sample.end_ms) > after_ms) samples.push_back(sample_json(sample));
  }
  boost::json::object json{{"node", nullptr},
                           {"interval_ms", std::chrono::milliseconds(TrafficHistory::kInterval).count()},
                           {"samples", std::move(samples)}};
  if (cluster != nullptr) json["node"] = cluster->own().value;
  co_return json;
}

}  // namespace firn::server
