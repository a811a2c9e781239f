// Administration of a cluster that grows and shrinks.
#include <algorithm>
#include <boost/json/array.hpp>
#include <charconv>

#include "admin_status.h"
#include "firn/admin/admin.h"
#include "firn/base/refusal.h"
#include "firn/cluster/health/rebuild_forecast.h"
#include "firn/cluster/rebalance/growth.h"
#include "firn/cluster/rebalance/losses.h"
#include "firn/node/background_jobs.h"
#include "firn/node/controller.h"
#include "firn/node/drives/drive_changes.h"
#include "firn/placement/map_change.h"

namespace firn::server {
namespace {

/// "nodes/3/drain": of what kind, which one, and what is to happen to it.
struct Asked {
  std::string kind, action;
  std::uint64_t number = 0;
};

std::optional<Asked> parse_path(const std::string& path) {
  const auto first = path.find('/'), last = path.rfind('/');
  if (first == std::string::npos || first == last) return std::nullopt;
  Asked asked{path.substr(0, first), path.substr(last + 1)};
  const char* begin = path.data() + first + 1;
  const char* const end = path.data() + last;
  const auto parsed = std::from_chars(begin, end, asked.number);
  if (parsed.ec != std::errc{} || parsed.ptr != end || asked.number == 0 || asked.number > UINT16_MAX) {
    return std::nullopt;
  }
  return asked;
}

std::uint64_t number_of(const boost::json::object& object, std::string_view name) {
  const auto* value = object.if_contains(name);
  return value != nullptr && value->is_uint64() ? value->as_uint64() : 0;
}

/// What the shards that have yet to go from it take, if all that it has take the same.
std::uint64_t bytes_to_go(const metadata::MapRecord& map, const GrowthProgress& progress,
                          const boost::json::array& drives) {
  std::uint64_t bytes = 0;
  for (const auto& each : drives) {
    const auto& drive = each.as_object();
    const DriveIndex index{static_cast<std::uint16_t>(number_of(drive, "drive") - 1)};
    const auto to_go = progress.to_go.find(index);
    const auto places = places_on(map, index);
    if (to_go == progress.to_go.end() || places == 0) continue;
    bytes += number_of(drive, "live_bytes") * std::min(to_go->second, places) / places;
  }
  return bytes;
}

std::map<DriveIndex, std::uint64_t> live_bytes_of(const boost::json::array& drives) {
  std::map<DriveIndex, std::uint64_t> bytes;
  for (const auto& each : drives) {
    const auto& drive = each.as_object();
    if (drive.at("state") != "in" || !drive.contains("live_bytes")) continue;
    bytes[DriveIndex{static_cast<std::uint16_t>(number_of(drive, "drive") - 1)}] = number_of(drive, "live_bytes");
  }
  return bytes;
}

/// What drives that stay can hold now; `usable_bytes` in proportion to their sizes as the map has them.
Room room_now(const metadata::MapRecord& map, const boost::json::array& drives) {
  const Room known = room_of(map);
  if (known.capacity_bytes == 0) return known;
  Room now;
  for (const auto& each : drives) {
    const auto& drive = each.as_object();
    if (!drive.at("leaving").as_bool()) now.capacity_bytes += number_of(drive, "capacity_bytes");
  }
  const double usable = static_cast<double>(known.usable_bytes) / static_cast<double>(known.capacity_bytes);
  now.usable_bytes = static_cast<std::uint64_t>(static_cast<double>(now.capacity_bytes) * usable);
  return now;
}

}  // namespace

Result<> check_releases(const std::map<NodeId, Result<Hello>>& others) {
  for (const auto& [node, answer] : others) {
    const std::string name = "Node " + std::to_string(node.value);
    if (!answer) {
      return client_error(Errc::invalid_request, name + " does not answer: start it, or retire it.");
    }
    if (answer->release < kClusterRelease) {
      return client_error(Errc::invalid_request, name + " runs an older release: upgrade it first.");
    }
  }
  return {};
}

Task<std::optional<bool>> Admin::change_growth(const gateway::AdminRequest& request) {
  if (request.path == "level") {
    if (Cluster* const cluster = node_.cluster(); cluster != nullptr) {
      CO_TRY(check_releases(co_await cluster->ask_all()));
    }
    CO_TRY(co_await node_.services().metadata_node.raise_level());
    co_return std::optional(true);
  }
  if (request.path == "drives") {
    const std::filesystem::path directory = request.parameter("path");
    if (!directory.is_absolute()) {
      co_return client_error(Errc::invalid_argument, "path must be an absolute path on the server");
    }
    CO_TRY(co_await node_.drive_changes().add(directory));
    co_return std::optional(true);
  }
  const auto asked = parse_path(request.path);
  if (!asked || (asked->kind != "nodes" && asked->kind != "drives")) co_return std::optional<bool>();
  Leaving leaving;
  if (asked->kind == "nodes") {
    leaving.node = NodeId{static_cast<std::uint32_t>(asked->number)};
  } else {
    leaving.drives.push_back(DriveIndex{static_cast<std::uint16_t>(asked->number - 1)});
  }
  if (asked->action == "drain") {
    if (!node_.controller()) co_return denial("Only drives of a cluster can be drained.");
    CO_TRY(co_await node_.controller()->drain(std::move(leaving), request.parameter("undo") == "1"));
  } else if (asked->action == "retire") {
    if (!node_.controller()) co_return denial("Only drives of a cluster can be retired.");
    leaving.accept_loss = request.parameter("accept-loss") == "1";
    CO_TRY(co_await node_.controller()->retire(std::move(leaving)));
  } else {
    co_return std::optional<bool>();
  }
  co_return std::optional(true);
}

Task<boost::json::object> Admin::growth_status(boost::json::array& drives) {
  const metadata::MapRecord map = node_.services().keeper.current();
  const auto progress = growth_progress(map);
  for (auto& each : drives) {
    auto& drive = each.as_object();
    const DriveIndex index{static_cast<std::uint16_t>(number_of(drive, "drive") - 1)};
    const auto* record = find_drive(map, index);
    drive["leaving"] = record != nullptr && record->leaving;
    drive["places"] = places_on(map, index);
  }
  Cluster& cluster = *node_.cluster();
  const std::size_t zones = zones_of(map).size();
  std::uint64_t rate = node_.controller()->rebalance_progress().bytes_per_second;
  std::uint64_t repair_rate = node_.jobs().repair().progress().bytes_per_second;
  std::map<NodeId, std::string> told{{cluster.own(), cluster.zone()}};
  std::uint64_t failing = 0;
  const auto heartbeats = co_await cluster.ask_all();
  for (const auto& [node, answer] : heartbeats) {
    if (!answer) continue;
    failing += answer->repairs_failing;
    rate += answer->moving_bytes_per_second;
    repair_rate += answer->repairing_bytes_per_second.value_or(0);
    told[node] = answer->zone;
  }
  const std::uint64_t bytes = bytes_to_go(map, progress, drives);
  const Room room = room_now(map, drives);
  boost::json::array without_zone;
  for (const NodeId node : nodes_without_zone(map, told)) without_zone.emplace_back(node.value);
  const auto rebuild = forecast_rebuild(map, {.node = node_.services().options.rebuild_after}, nodes_down(heartbeats),
                                        live_bytes_of(drives));
  boost::json::object status{{"capacity_bytes", room.capacity_bytes},
                             {"usable_bytes", room.usable_bytes},
                             {"moving", progress.moving},
                             {"waiting", progress.waiting},
                             {"sets_on_a_node", progress.sets_on_a_node},
                             {"sets_in_a_zone", progress.sets_in_a_zone},
                             {"zones", zones},
                             {"zones_suffice", domains_suffice(zones, node_.services().local_drives.plan().shape)},
                             {"nodes_without_zone", std::move(without_zone)},
                             {"bytes_left", bytes},
                             {"gives_up_after_seconds", rebuild.blocked_by.empty() ? rebuild.after.count() : 0},
                             {"rebuild_blocked_by", rebuild.blocked_by},
                             {"sets_without_read_quorum", unreadable_sets(map).size()},
                             {"extents_failing_on_peers", failing},
                             {"bytes_per_second", rate},
                             {"repair_bytes_per_second", repair_rate}};
  if (rate > 0) status["seconds_left"] = bytes / rate;
  co_return status;
}

}  // namespace firn::server
