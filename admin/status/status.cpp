#include "status/status.h"

#include <algorithm>
#include <map>
#include <optional>

#include "firn/config/config.h"
#include "firn/node/background_jobs.h"
#include "firn/node/node.h"
#include "health/monitor.h"
#include "route.h"
#include "status/drives.h"
#include "status/membership.h"
#include "status/other_codings.h"
#include "status/rebalance.h"
#include "status/repair.h"

namespace firn::server {
namespace {

/// Adds the failing repairs of the other nodes. A node notices only on its next pass that an extent has left the queue.
void total_failing_repairs(boost::json::object& status, const Result<Shortfall>& counted) {
  auto& failing = status["repair"].as_object()["extents_failing"].as_uint64();
  if (const auto* const growth = status.if_contains("growth")) {
    failing += growth->at("extents_failing_on_peers").as_uint64();
  }
  if (counted) failing = std::min(failing, counted->owed.extents);
}

Result<StatusMetrics::Counts> health_counts(const Result<Shortfall>& counted) {
  if (!counted) return counted.error();
  return StatusMetrics::Counts{.below_full_redundancy = counted->objects,
                               .unreadable = counted->unreadable.objects,
                               .lost = counted->unreadable.lost,
                               .queued_extents = counted->owed.extents,
                               .more_are_unreadable = counted->unreadable.more};
}

}  // namespace

Task<boost::json::object> node_status(Node& node, health::Monitor& health) {
  const auto checks_deadline = health.refresh();
  const NodeServices& services = node.services();
  const auto map = services.volumes.map();
  const auto counted = co_await count_shortfall(services, health.counts());
  CO_TRY_LET(auto drives, co_await drives_status(services));
  std::optional<boost::json::object> growth;
  std::map<NodeId, Result<Hello>> heartbeats;
  if (node.cluster() != nullptr) {
    heartbeats = co_await node.cluster()->heartbeats().ask_all(true);
    health.set_reports(heartbeats);
    growth = rebalance_status(node, heartbeats, drives);
    if (counted) co_await add_other_codings(services.metadata, services.keeper.current(), *growth);
  }
  if (counted) add_missing_shards(drives, counted->owed);
  const bool room = has_room(*map, full_drives(drives));
  boost::json::object status{{"cluster", to_string(map->cluster)},
                             {"erasure", config::to_string(map->coding())},
                             {"map_version", map->version},
                             {"write_quorum", node.ready() && node.write_quorum()},
                             {"room", room},
                             {"io_backend", services.local_drives.disk().backend()},
                             {"objects_below_full_redundancy", nullptr},
                             {"repair", repair_status(node.jobs().repair().progress(), counted)},
                             {"drives", std::move(drives)},
                             {"sets", sets_status(*map)},
                             {"metadata", metadata_status(services, services.metadata_node.status())}};
  if (counted) {
    status["objects_below_full_redundancy"] = counted->objects;
    add_unreadable(status, counted->unreadable);
  } else {
    add_unreadable(status, counted.error());
    status["why_unknown"] = describe_failure(counted.error());
  }
  if (growth) {
    status["growth"] = *std::move(growth);
    status["nodes"] = nodes_status(*node.cluster(), services.metadata_node, *map, heartbeats);
    status["metadata_groups"] = groups_status(services);
  }
  total_failing_repairs(status, counted);
  co_await health.await_checks(checks_deadline);
  if (!counted || !counted->is_reused) health.set_counts(health_counts(counted));
  health.describe(status);
  co_return status;
}

}  // namespace firn::server
