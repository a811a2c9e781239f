#include "status/drives.h"

#include <sys/stat.h>
#include <sys/statvfs.h>

#include <algorithm>
#include <boost/json/object.hpp>
#include <functional>
#include <string>

#include "firn/base/runtime.h"
#include "firn/config/config.h"
#include "firn/node/services.h"
#include "firn/placement/map_change.h"
#include "route.h"

namespace firn::server {
namespace {

void add_stats(boost::json::object& json, const volume::DriveStats& stats) {
  json["appended_bytes"] = stats.appended_bytes;
  json["read_bytes"] = stats.read_bytes;
  json["flushes"] = stats.flushes;
  json["segments_recycled"] = stats.segments_recycled;
  json["rewritten_bytes"] = stats.rewritten_bytes;
  json["scrubbed_bytes"] = stats.scrubbed_bytes;
  json["damaged_records"] = stats.damaged_records;
  const auto& scrub = stats.scrub;
  json["scrub"] = boost::json::object{{"round_begun_unix_ms", scrub.begun_unix_ms},
                                      {"last_round_ended_unix_ms", scrub.ended_unix_ms},
                                      {"records", scrub.records},
                                      {"bytes", scrub.bytes},
                                      {"damaged", scrub.damaged}};
}

/// Equal for directories that share their free space. Under project quotas they have one device, but their own sizes.
Task<std::string> file_system_of(Runtime& runtime, std::string directory) {
  std::function<Result<std::string>()> measure = [directory = std::move(directory)]() -> Result<std::string> {
    struct stat status{};
    struct statvfs space{};
    if (::stat(directory.c_str(), &status) != 0 || ::statvfs(directory.c_str(), &space) != 0) return Errc::io_error;
    return std::to_string(status.st_dev) + "-" + std::to_string(space.f_blocks);
  };
  co_return co_await run_blocking<std::string>(runtime, std::move(measure));
}

Task<boost::json::object> drive_status(const NodeServices& node, DrivePlan::Place place, bool in, std::string uuid) {
  const auto drive = node.drives.find(place.index);
  boost::json::object json{{"drive", drive_number(place.index)},
                           {"path", drive ? drive->directory() : place.path.string()},
                           {"uuid", std::move(uuid)},
                           {"state", in      ? "in"
                                     : drive ? "out"
                                             : "absent"}};
  if (!drive) {
    json["why"] = place.why;
    co_return json;
  }
  json["fenced"] = drive->fenced();
  if (const auto usage = co_await drive->usage()) {
    json["capacity_bytes"] = usage->capacity_bytes;
    json["allocated_bytes"] = usage->allocated_bytes;
    json["live_bytes"] = usage->live_bytes;
    // A drive that is out may hang, and would hold a thread of the pool.
    if (in) {
      if (const auto id = co_await file_system_of(node.runtime, drive->directory())) json["file_system"] = *id;
    }
  }
  add_stats(json, drive->stats());
  co_return json;
}

/// Only the drive's own node knows its statistics.
Task<boost::json::object> remote_drive_status(const NodeServices& node, const volume::DriveEntry& entry) {
  boost::json::object json{{"drive", drive_number(entry.index)}, {"path", ""}, {"uuid", to_string(entry.uuid)}};
  const bool in = entry.state == volume::DriveState::in;
  const auto service = node.drives.find_service(entry.index);
  json["state"] = in ? "in" : "out";
  if (!in || !service) co_return json;
  if (const auto usage = co_await service->usage()) {
    json["capacity_bytes"] = usage->capacity_bytes;
    json["allocated_bytes"] = usage->allocated_bytes;
    json["live_bytes"] = usage->live_bytes;
  }
  co_return json;
}

}  // namespace

Task<boost::json::array> drives_status(const NodeServices& node) {
  const auto map = node.volumes.map();
  const auto places = node.local_drives.plan().places;
  boost::json::array drives;
  for (const auto& [index, entry] : map->drives) {
    const auto place = std::ranges::find(places, index, &DrivePlan::Place::index);
    boost::json::object json;
    if (place == places.end()) {
      CO_TRY_LET(json, co_await remote_drive_status(node, entry));
    } else {
      CO_TRY_LET(json, co_await drive_status(node, *place, map->is_in(index), to_string(entry.uuid)));
    }
    if (const NodeId owner = node_of(entry.domain); owner.value != 0) json["node"] = owner.value;
    if (entry.for_metadata) json["for_metadata"] = true;
    drives.push_back(std::move(json));
  }
  co_return drives;
}

std::set<DriveIndex> full_drives(const boost::json::array& drives) {
  std::set<DriveIndex> full;
  for (const auto& each : drives) {
    const auto& drive = each.as_object();
    const auto* const capacity = drive.if_contains("capacity_bytes");
    if (capacity == nullptr || drive.at("allocated_bytes").as_uint64() < capacity->as_uint64()) continue;
    full.insert(drive_index(drive.at("drive").as_uint64()));
  }
  return full;
}

bool has_room(const volume::ClusterMap& map, const std::set<DriveIndex>& full) {
  return std::ranges::any_of(map.sets, [&](const auto& entry) {
    const volume::StripeSet& set = entry.second;
    return set.open && volume::write_quorum(map, set).reachable() &&
           std::ranges::none_of(set.members, [&](auto drive) { return map.is_in(drive) && full.contains(drive); });
  });
}

boost::json::array sets_status(const volume::ClusterMap& map) {
  boost::json::array sets;
  for (const auto& [id, set] : map.sets) {
    sets.push_back(boost::json::object{{"set", id.value},
                                       {"epoch", set.epoch.value},
                                       {"open", set.open},
                                       {"erasure", config::to_string(set.shape)},
                                       {"drives", drive_numbers(set.members)}});
  }
  return sets;
}

boost::json::array drive_numbers(const std::vector<DriveIndex>& drives) {
  boost::json::array numbers;
  for (const auto drive : drives) numbers.emplace_back(drive_number(drive));
  return numbers;
}

}  // namespace firn::server
