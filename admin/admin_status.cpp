#include "admin_status.h"

#include <algorithm>
#include <bit>
#include <boost/json/array.hpp>

#include "firn/admin/admin.h"
#include "firn/config/config.h"
#include "firn/node/background_jobs.h"
#include "firn/placement/map_change.h"

namespace firn::server {
namespace {

/// People count drives from one.
std::uint64_t spoken(DriveIndex drive) { return drive.value + std::uint64_t{1}; }

boost::json::array spoken(const std::vector<DriveIndex>& drives) {
  boost::json::array numbers;
  for (const auto drive : drives) numbers.emplace_back(spoken(drive));
  return numbers;
}

DriveIndex index_of(const boost::json::object& drive) {
  return {static_cast<std::uint16_t>(drive.at("drive").as_uint64() - 1)};
}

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

Task<boost::json::object> drive_status(Node& node, DrivePlan::Place place, bool in, std::string uuid) {
  const auto drive = node.services().drives.find(place.index);
  boost::json::object json{{"drive", spoken(place.index)},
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
  }
  add_stats(json, drive->stats());
  co_return json;
}

/// Of another node: that node says more.
Task<boost::json::object> remote_drive_status(Node& node, const volume::DriveEntry& entry) {
  boost::json::object json{{"drive", spoken(entry.index)}, {"path", ""}, {"uuid", to_string(entry.uuid)}};
  const bool in = entry.state == volume::DriveState::in;
  const auto service = node.services().drives.find_service(entry.index);
  json["state"] = in ? "in" : "out";
  if (!in || !service) co_return json;
  if (const auto usage = co_await service->usage()) {
    json["capacity_bytes"] = usage->capacity_bytes;
    json["allocated_bytes"] = usage->allocated_bytes;
    json["live_bytes"] = usage->live_bytes;
  }
  co_return json;
}

boost::json::array nodes_of(Node& node, const volume::ClusterMap& map) {
  const Cluster& cluster = *node.cluster();
  const auto peers = cluster.peers();
  const auto members = node.services().metadata_node.members();
  const auto clocks = cluster.clocks().ahead();
  boost::json::array nodes;
  for (const NodeId id : cluster.roster().nodes()) {
    const auto address = cluster.roster().find(id);
    if (!address) continue;
    const auto peer = std::ranges::find(peers, id, &volume::PeerStatus::node);
    const auto member = std::ranges::find(members, id, &metadata::Node::Member::node);
    std::string_view zone;
    std::uint64_t drives = 0, in = 0;
    for (const auto& [index, entry] : map.drives) {
      if (node_of(entry.domain) != id) continue;
      ++drives;
      zone = entry.zone;
      in += map.is_in(index) ? 1 : 0;
    }
    const char* state = id == cluster.own() ? "here" : peer != peers.end() && peer->reachable ? "reached" : "lost";
    nodes.push_back(boost::json::object{{"node", id.value},
                                        {"address", address->host + ":" + std::to_string(address->port)},
                                        {"zone", zone},
                                        {"state", state},
                                        {"why", peer == peers.end() ? std::string() : peer->why_not},
                                        {"votes", member != members.end() && member->voter},
                                        {"leads", node.services().metadata_node.leader() == id},
                                        {"drives", drives},
                                        {"drives_in", in}});
    const auto clock = clocks.find(id);
    if (clock != clocks.end()) nodes.back().as_object()["clock_ahead_seconds"] = clock->second.count();
  }
  return nodes;
}

boost::json::object metadata_status(const metadata::Node::Status& status) {
  return {{"log_set", status.log_set},
          {"drives", spoken(status.members)},
          {"full_size", status.full_size},
          {"short_of_space", status.short_of_space},
          {"failed", status.failed},
          {"feature_level", status.feature_level},
          {"applied_index", status.applied_index},
          {"persisted_index", status.persisted_index},
          {"log_bytes", status.log_bytes},
          {"copies_repaired", status.copies_repaired}};
}

/// Each with a log and a leader of its own.
boost::json::array groups_of(metadata::Node& node) {
  boost::json::array groups;
  for (const auto* const each : node.groups()) {
    auto group = metadata_status(each->status());
    group["group"] = groups.size();
    group["leader"] = each->leader().value;
    boost::json::array voters;
    for (const auto& member : each->members()) {
      if (member.voter) voters.emplace_back(member.node.value);
    }
    group["voters"] = std::move(voters);
    groups.push_back(std::move(group));
  }
  return groups;
}

boost::json::array sets_of(const volume::ClusterMap& map) {
  boost::json::array sets;
  for (const auto& [id, set] : map.sets) {
    sets.push_back(boost::json::object{{"set", id.value},
                                       {"epoch", set.epoch.value},
                                       {"open", set.open},
                                       {"erasure", config::to_string(set.shape)},
                                       {"drives", spoken(set.members)}});
  }
  return sets;
}

/// A list of millions is not walked to answer one request.
constexpr std::uint64_t kOwedCountedMax = 100'000;

Task<Owed> count_owed(Node& node) {
  constexpr std::size_t kPage = 1'000;
  const auto map = node.services().volumes.map();
  Owed owed;
  ExtentId after;
  while (owed.extents < kOwedCountedMax) {
    CO_TRY_LET(const auto page, co_await node.services().metadata.list_degraded(after, kPage));
    for (const auto& extent : page) {
      owed.add(*map, extent);
      after = extent.extent;
    }
    if (page.size() < kPage) co_return owed;
  }
  owed.more = true;
  co_return owed;
}

Task<Shortfall> count_shortfall(Node& node) {
  Shortfall shortfall;
  CO_TRY_LET(shortfall.objects, co_await node.services().metadata.count_below_full_redundancy());
  CO_TRY_LET(shortfall.owed, co_await count_owed(node));
  CO_TRY_LET(shortfall.unreadable, co_await metadata::count_unreadable(node.runtime(), node.services().metadata_node));
  co_return shortfall;
}

/// What is not known is null.
boost::json::object repair_status(const objects::Repair::Progress& progress, const Result<Shortfall>& counted) {
  boost::json::object repair{{"state", progress.repairing ? "repairing" : "unknown"},
                             {"extents_owed", nullptr},
                             {"bytes_owed", nullptr},
                             {"extents_waiting_for_a_drive", nullptr},
                             {"more_are_owed", nullptr},
                             {"extents_lost", nullptr},
                             {"bytes_repairable", nullptr},
                             {"extents_failing", progress.extents_failing},
                             {"extents_repaired", progress.extents_repaired},
                             {"bytes_repaired", progress.bytes_repaired},
                             {"repairs_failed", progress.repairs_failed},
                             {"reports_dropped", progress.reports_dropped}};
  if (!counted) return repair;
  const Owed& owed = counted->owed;
  if (!progress.repairing) repair["state"] = state_of_repair(*counted);
  repair["extents_owed"] = owed.extents;
  repair["bytes_owed"] = owed.bytes;
  repair["extents_waiting_for_a_drive"] = owed.waiting;
  repair["more_are_owed"] = owed.more;
  repair["extents_lost"] = owed.lost;
  repair["bytes_repairable"] = owed.repairable_bytes;
  return repair;
}

/// Adds the failing repairs of the other nodes. A node notices only on its next pass that an extent has left the queue.
void total_failing_repairs(boost::json::object& status, const Result<Shortfall>& counted) {
  auto& failing = status["repair"].as_object()["extents_failing"].as_uint64();
  if (const auto* const growth = status.if_contains("growth")) {
    failing += growth->at("extents_failing_on_peers").as_uint64();
  }
  if (counted) failing = std::min(failing, counted->owed.extents);
}

void add_missing_shards(boost::json::array& drives, const Owed& owed) {
  for (auto& each : drives) {
    auto& drive = each.as_object();
    const auto found = owed.missing_shards.find(index_of(drive));
    drive["missing_shards"] = found == owed.missing_shards.end() ? 0 : found->second;
  }
}

/// As `drives` tells of them.
std::set<DriveIndex> full_drives(const boost::json::array& drives) {
  std::set<DriveIndex> full;
  for (const auto& each : drives) {
    const auto& drive = each.as_object();
    const auto* const capacity = drive.if_contains("capacity_bytes");
    if (capacity == nullptr || drive.at("allocated_bytes").as_uint64() < capacity->as_uint64()) continue;
    full.insert(index_of(drive));
  }
  return full;
}

}  // namespace

bool has_room(const volume::ClusterMap& map, const std::set<DriveIndex>& full) {
  return std::ranges::any_of(map.sets, [&](const auto& entry) {
    const volume::StripeSet& set = entry.second;
    return set.open && volume::write_quorum(map, set).reachable() &&
           std::ranges::none_of(set.members, [&](auto drive) { return map.is_in(drive) && full.contains(drive); });
  });
}

void Owed::add(const volume::ClusterMap& map, const metadata::DegradedExtent& extent) {
  ++extents;
  bytes += extent.extent_bytes;
  const auto* const set = map.find_set(extent.set);
  if (set == nullptr) {
    ++waiting;
    return;
  }
  for (std::size_t shard = 0; shard < set->members.size(); ++shard) {
    if ((extent.missing >> shard & 1U) != 0) ++missing_shards[set->members[shard]];
  }
  const erasure::ShardMask out = map.shards_out(*set);
  if (std::popcount(extent.missing) > set->shape.parity) {
    ++lost;
  } else if ((extent.missing & out) != 0 || std::popcount(extent.missing | out) > set->shape.parity) {
    ++waiting;
  } else {
    repairable_bytes += extent.extent_bytes;
  }
}

void add_unreadable(boost::json::object& json, const Result<metadata::UnreadableCount>& count) {
  json["objects_unreadable"] = count ? boost::json::value(count->objects) : nullptr;
  json["objects_lost"] = count ? boost::json::value(count->lost) : nullptr;
  json["more_are_unreadable"] = count ? boost::json::value(count->more) : nullptr;
}

std::string_view state_of_repair(const Shortfall& shortfall) {
  const Owed& owed = shortfall.owed;
  if (owed.extents > owed.waiting + owed.lost) return "queued";
  if (owed.waiting > 0 || shortfall.objects > shortfall.unreadable.lost) return "waiting for a drive";
  return owed.lost > 0 ? "stuck" : "idle";
}

/// Most wanted when least is well: what can't be told is left out, with the reason.
Task<boost::json::object> Admin::status() {
  const auto map = node_.services().volumes.map();
  const auto counted = co_await count_shortfall(node_);
  CO_TRY_LET(auto drives, co_await drives_status());
  std::optional<boost::json::object> growth;
  if (node_.cluster() != nullptr) {
    CO_TRY_LET(growth, co_await growth_status(drives));
  }
  if (counted) add_missing_shards(drives, counted->owed);
  const bool room = has_room(*map, full_drives(drives));
  boost::json::object status{{"cluster", to_string(map->cluster)},
                             {"erasure", config::to_string(node_.services().local_drives.plan().shape)},
                             {"map_version", map->version},
                             {"write_quorum", node_.ready() && node_.write_quorum()},
                             {"room", room},
                             {"io_backend", node_.services().local_drives.disk().backend()},
                             {"objects_below_full_redundancy", nullptr},
                             {"repair", repair_status(node_.jobs().repair().progress(), counted)},
                             {"drives", std::move(drives)},
                             {"sets", sets_of(*map)},
                             {"metadata", metadata_status(node_.services().metadata_node.status())}};
  if (counted) {
    status["objects_below_full_redundancy"] = counted->objects;
    add_unreadable(status, counted->unreadable);
  } else {
    add_unreadable(status, counted.error());
    status["why_unknown"] = why(counted.error());
  }
  if (growth) {
    status["growth"] = *std::move(growth);
    status["nodes"] = nodes_of(node_, *map);
    status["metadata_groups"] = groups_of(node_.services().metadata_node);
  }
  total_failing_repairs(status, counted);
  co_return status;
}

/// All of the cluster, in the order of their numbers.
Task<boost::json::array> Admin::drives_status() {
  const auto map = node_.services().volumes.map();
  const auto places = node_.services().local_drives.plan().places;
  boost::json::array drives;
  for (const auto& [index, entry] : map->drives) {
    const auto place = std::ranges::find(places, index, &DrivePlan::Place::index);
    boost::json::object json;
    if (place == places.end()) {
      CO_TRY_LET(json, co_await remote_drive_status(node_, entry));
    } else {
      CO_TRY_LET(json, co_await drive_status(node_, *place, map->is_in(index), to_string(entry.uuid)));
    }
    if (const NodeId node = node_of(entry.domain); node.value != 0) json["node"] = node.value;
    drives.push_back(std::move(json));
  }
  co_return drives;
}

Task<boost::json::object> Admin::usage(std::string bucket) {
  constexpr std::size_t kPage = 1'000;
  boost::json::array rows;
  std::uint64_t objects = 0, bytes = 0;
  std::string after;
  bool more = true;
  while (more) {
    CO_TRY_LET(auto page, co_await node_.services().metadata.list_buckets(after, bucket, kPage));
    more = page.size() == kPage;
    for (const auto& each : page) {
      after = each.name;
      if (!bucket.empty() && each.name != bucket) continue;
      CO_TRY_LET(const auto used, co_await node_.services().metadata.usage(each.id));
      objects += used.objects;
      bytes += used.bytes;
      rows.push_back(boost::json::object{
          {"bucket", each.name}, {"objects", used.objects}, {"bytes", used.bytes}, {"uploads", used.uploads}});
    }
  }
  if (!bucket.empty() && rows.empty()) co_return Errc::no_such_bucket;
  co_return boost::json::object{{"buckets", std::move(rows)}, {"objects", objects}, {"bytes", bytes}};
}

}  // namespace firn::server
