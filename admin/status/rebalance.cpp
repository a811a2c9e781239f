#include "status/rebalance.h"

#include <algorithm>

#include "firn/base/json_reader.h"
#include "firn/base/request_load.h"
#include "firn/cluster/health/rebuild_forecast.h"
#include "firn/cluster/rebalance/growth.h"
#include "firn/cluster/rebalance/losses.h"
#include "firn/node/background_jobs.h"
#include "firn/node/controller.h"
#include "firn/node/node.h"
#include "firn/placement/map_change.h"
#include "route.h"

namespace firn::server {
namespace {

/// Estimates the bytes still to move, assuming that all slots of a drive are equally large.
std::uint64_t bytes_to_go(const metadata::MapRecord& map, const GrowthProgress& progress,
                          const boost::json::array& drives) {
  std::uint64_t bytes = 0;
  for (const auto& each : drives) {
    const auto& drive = each.as_object();
    const DriveIndex index = drive_index(number_in(drive, "drive"));
    const auto to_go = progress.to_go.find(index);
    const auto places = places_on(map, index);
    if (to_go == progress.to_go.end() || places == 0) continue;
    bytes += number_in(drive, "live_bytes") * std::min(to_go->second, places) / places;
  }
  return bytes;
}

std::map<DriveIndex, std::uint64_t> live_bytes_of(const boost::json::array& drives) {
  std::map<DriveIndex, std::uint64_t> bytes;
  for (const auto& each : drives) {
    const auto& drive = each.as_object();
    if (drive.at("state") != "in" || !drive.contains("live_bytes")) continue;
    bytes[drive_index(number_in(drive, "drive"))] = number_in(drive, "live_bytes");
  }
  return bytes;
}

/// The current capacity of the drives that are not draining. `usable_bytes` is scaled from their sizes in the map.
Room room_now(const metadata::MapRecord& map, const boost::json::array& drives) {
  const Room known = room_of(map);
  if (known.capacity_bytes == 0) return known;
  Room now;
  for (const auto& each : drives) {
    const auto& drive = each.as_object();
    if (!flag_in(drive, "leaving") && !flag_in(drive, "for_metadata"))
      now.capacity_bytes += number_in(drive, "capacity_bytes");
  }
  const double usable = static_cast<double>(known.usable_bytes) / static_cast<double>(known.capacity_bytes);
  now.usable_bytes = static_cast<std::uint64_t>(static_cast<double>(now.capacity_bytes) * usable);
  return now;
}

}  // namespace

boost::json::object rebalance_status(Node& node, const std::map<NodeId, Result<Hello>>& heartbeats,
                                     boost::json::array& drives) {
  const metadata::MapRecord map = node.services().keeper.current();
  const auto progress = growth_progress(map, node.services().drives.closed());
  for (auto& each : drives) {
    auto& drive = each.as_object();
    const DriveIndex index = drive_index(number_in(drive, "drive"));
    const auto* record = find_drive(map, index);
    drive["leaving"] = record != nullptr && record->leaving;
    drive["places"] = places_on(map, index);
  }
  Cluster& cluster = *node.cluster();
  const std::size_t zones = zones_of(map).size();
  std::uint64_t rate = node.controller()->rebalance_progress().bytes_per_second;
  std::uint64_t repair_rate = node.jobs().repair().progress().bytes_per_second;
  std::map<NodeId, std::string> told{{cluster.own(), cluster.zone()}};
  std::uint64_t failing = 0;
  for (const auto& [peer, answer] : heartbeats) {
    if (!answer) continue;
    failing += answer->repairs_failing;
    rate += answer->moving_bytes_per_second;
    repair_rate += answer->repairing_bytes_per_second.value_or(0);
    told[peer] = answer->zone;
  }
  const std::uint64_t bytes = bytes_to_go(map, progress, drives);
  const Room room = room_now(map, drives);
  boost::json::array without_zone;
  for (const NodeId peer : nodes_without_zone(map, told)) without_zone.emplace_back(peer.value);
  const auto rebuild = forecast_rebuild(map, {.node = node.services().options.rebuild_after}, nodes_down(heartbeats),
                                        live_bytes_of(drives));
  boost::json::object status{{"capacity_bytes", room.capacity_bytes},
                             {"usable_bytes", room.usable_bytes},
                             {"moving", progress.moving},
                             {"waiting", progress.waiting},
                             {"sets_on_a_node", progress.sets_on_a_node},
                             {"sets_in_a_zone", progress.sets_in_a_zone},
                             {"zones", zones},
                             {"zones_suffice", domains_suffice(zones, shape_of(map))},
                             {"nodes_without_zone", std::move(without_zone)},
                             {"bytes_left", bytes},
                             {"gives_up_after_seconds", rebuild.blocked_by.empty() ? rebuild.after.count() : 0},
                             {"rebuild_blocked_by", rebuild.blocked_by},
                             {"sets_without_read_quorum", unreadable_sets(map).size()},
                             {"extents_failing_on_peers", failing},
                             {"bytes_per_second", rate},
                             {"repair_bytes_per_second", repair_rate},
                             {"yields_to_requests", request_load().is_cluster_busy(std::chrono::steady_clock::now())}};
  if (rate > 0) status["seconds_left"] = bytes / rate;
  return status;
}

}  // namespace firn::server
