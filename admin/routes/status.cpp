#include "status/status.h"

#include <boost/json/array.hpp>

#include "firn/admin/traffic_history.h"
#include "firn/backup/service.h"
#include "firn/cluster/recovery/status.h"
#include "firn/node/cluster.h"
#include "firn/node/node.h"
#include "firn/replication/site_admin.h"
#include "load/peer_figures.h"
#include "route.h"
#include "routes/bucket_backups.h"

namespace firn::server {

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
  boost::json::object json{{"node", nullptr},
                           {"interval_ms", std::chrono::milliseconds(TrafficHistory::kInterval).count()},
                           {"samples", own_traffic(history, after_ms)}};
  if (cluster != nullptr) json["node"] = cluster->own().value;
  if (request.http.parameter("peers") != "true") co_return json;
  const boost::json::object question{{"about", "traffic"}, {"after_ms", after_ms}};
  PeerFigures figures = co_await ask_peers(cluster, question);
  boost::json::array& peers = json["peers"].emplace_array();
  for (auto& [node, answer] : figures.answers) {
    answer["node"] = node.value;
    peers.push_back(std::move(answer));
  }
  json["silent_nodes"] = std::move(figures.silent_nodes);
  co_return json;
}

}  // namespace firn::server
