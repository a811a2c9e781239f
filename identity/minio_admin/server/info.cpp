#include <algorithm>
#include <chrono>
#include <cstdint>
#include <map>
#include <set>
#include <string>
#include <string_view>
#include <utility>

#include "firn/base/numbers.h"
#include "firn/base/time_formats.h"
#include "firn/base/try.h"
#include "server/firn_api.h"

// `mc admin info`, and the usage in `mc stat`.

namespace firn::minio_admin {
namespace {

const auto kProcessStart = std::chrono::steady_clock::now();

/// As on MinIO, the size and the versions cover all versions, and delete markers count as versions.
struct Usage {
  std::uint64_t bytes = 0, objects = 0, versions = 0, delete_markers = 0;

  void add(const json::value& bucket) {
    bytes += number_in(bucket, "bytes") + number_in(bucket, "noncurrent_bytes");
    objects += number_in(bucket, "objects");
    delete_markers += number_in(bucket, "delete_markers");
    for (const char* name : {"objects", "noncurrent_versions", "delete_markers"}) versions += number_in(bucket, name);
  }
};

Usage total_of(const json::value& usage) {
  Usage total;
  for (const json::value& bucket : rows_in(usage, "buckets")) total.add(bucket);
  return total;
}

void add_counts(json::object& info, const json::value& usage) {
  const Usage total = total_of(usage);
  info["buckets"].emplace_object()["count"] = rows_in(usage, "buckets").size();
  info["objects"].emplace_object()["count"] = total.objects;
  info["versions"].emplace_object()["count"] = total.versions;
  info["deletemarkers"].emplace_object()["count"] = total.delete_markers;
  info["usage"].emplace_object()["size"] = total.bytes;
}

void add_unknown_counts(json::object& info, const std::string& reason) {
  for (const char* name : {"buckets", "objects", "versions", "deletemarkers", "usage"}) {
    info[name].emplace_object()["error"] = reason;
  }
}

/// The m of "k+m".
std::uint64_t parity_of(const json::value& status) {
  const std::string erasure(text_in(status, "erasure"));
  return parse_leading_number(erasure.substr(erasure.find('+') + 1)).value_or(0);
}

struct Slot {
  std::int64_t set = -1, position = -1;
};
struct Layout {
  std::size_t sets = 0, drives_per_set = 0;
  std::map<std::uint64_t, Slot> slots;  ///< By drive.
};

/// MinIO's sets divide the drives among them, and mc computes the capacity from that. Firn's sets with the same drives
/// count as one. If the others overlap, the layout is empty.
Layout layout_of(const json::value& status) {
  std::set<std::set<std::uint64_t>> groups;
  for (const json::value& set : rows_in(status, "sets")) {
    if (!flag_in(set, "open")) continue;
    if (text_in(set, "erasure") != text_in(status, "erasure")) return {};
    std::set<std::uint64_t> drives;
    for (const json::value& drive : rows_in(set, "drives")) drives.insert(drive.to_number<std::uint64_t>());
    if (drives.size() != rows_in(set, "drives").size()) return {};
    groups.insert(std::move(drives));
  }
  Layout layout;
  for (const auto& drives : groups) {
    Slot slot{.set = static_cast<std::int64_t>(layout.sets++), .position = 0};
    for (const std::uint64_t drive : drives) {
      if (!layout.slots.emplace(drive, slot).second) return {};
      ++slot.position;
    }
    layout.drives_per_set = drives.size();
  }
  return layout.slots.size() == rows_in(status, "drives").size() ? layout : Layout();
}

/// The drives of a node that has just failed are still in, but they do not report their capacity.
bool is_online(const json::value& drive) {
  return text_in(drive, "state") == "in" && !flag_in(drive, "fenced") && drive.as_object().contains("capacity_bytes");
}

/// Drives on one file system all report its free space. Each gets an equal share, so that mc's sum is right.
std::uint64_t free_bytes_of(const json::value& drive, const json::array& drives) {
  const std::string file_system(text_in(drive, "file_system"));
  const auto shares = [&file_system](const json::value& other) { return text_in(other, "file_system") == file_system; };
  const std::uint64_t sharing = file_system.empty() ? 1 : std::ranges::count_if(drives, shares);
  const std::uint64_t capacity = number_in(drive, "capacity_bytes");
  return (capacity - std::min(capacity, number_in(drive, "allocated_bytes"))) / sharing;
}

json::object drive_json(const json::value& drive, const json::array& drives, const Layout& layout, bool online) {
  const auto found = layout.slots.find(number_in(drive, "drive"));
  const Slot slot = found == layout.slots.end() ? Slot() : found->second;
  json::object row{{"uuid", text_in(drive, "uuid")},
                   {"state", online ? "ok" : "offline"},
                   {"pool_index", 0},
                   {"set_index", slot.set},
                   {"disk_index", slot.position}};
  if (const std::string path(text_in(drive, "path")); !path.empty()) {
    row["endpoint"] = path;
    row["path"] = path;
    row["local"] = true;
  }
  if (!online) return row;
  const std::uint64_t available = free_bytes_of(drive, drives), used = number_in(drive, "allocated_bytes");
  row["totalspace"] = used + available;
  row["usedspace"] = used;
  row["availspace"] = available;
  row["healing"] = number_in(drive, "missing_shards") > 0;
  return row;
}

std::string_view state_of(const json::value& node) { return text_in(node, "state") == "lost" ? "offline" : "online"; }

/// The nodes of the status, which has none for a single machine.
json::array nodes_of(const Call& call, const json::value& status) {
  json::array nodes = rows_in(status, "nodes");
  if (!nodes.empty()) return nodes;
  const std::string* const host = call.http.header("host");
  const std::int64_t uptime = (std::chrono::steady_clock::now() - kProcessStart) / std::chrono::seconds(1);
  nodes.push_back(json::object{{"address", host != nullptr ? *host : std::string()},
                               {"state", "here"},
                               {"version", FIRN_VERSION},
                               {"uptime_seconds", uptime}});
  return nodes;
}

json::object server_json(const json::value& node, const json::array& nodes) {
  json::object server{{"endpoint", text_in(node, "address")}, {"state", state_of(node)}, {"poolNumber", 1}};
  if (const std::string version(text_in(node, "version")); !version.empty()) {
    server["version"] = "Firn " + version;
    server["uptime"] = number_in(node, "uptime_seconds");
  }
  if (flag_in(node, "leads")) server["is_leader"] = true;
  if (text_in(node, "state") == "here") {
    json::object& network = server["network"].emplace_object();
    for (const json::value& peer : nodes) network[text_in(peer, "address")] = state_of(peer);
  }
  return server;
}

json::object info_json(const Call& call, const json::value& status) {
  const Layout layout = layout_of(status);
  const json::array nodes = nodes_of(call, status);
  const bool clustered = status.as_object().contains("nodes");
  json::array servers;
  std::size_t online_drives = 0;
  for (const json::value& node : nodes) {
    json::object server = server_json(node, nodes);
    json::array& drives = server["drives"].emplace_array();
    for (const json::value& drive : rows_in(status, "drives")) {
      if (clustered && number_in(drive, "node") != number_in(node, "node")) continue;
      const bool online = state_of(node) == "online" && is_online(drive);
      online_drives += online ? 1 : 0;
      drives.push_back(drive_json(drive, rows_in(status, "drives"), layout, online));
    }
    servers.push_back(std::move(server));
  }
  json::object backend{{"backendType", "Erasure"},
                       {"onlineDisks", online_drives},
                       {"offlineDisks", rows_in(status, "drives").size() - online_drives},
                       {"standardSCParity", parity_of(status)}};
  if (layout.sets > 0) {
    backend["totalSets"].emplace_array().emplace_back(layout.sets);
    backend["totalDrivesPerSet"].emplace_array().emplace_back(layout.drives_per_set);
  }
  return {{"mode", flag_in(status, "write_quorum") ? "online" : "offline"},
          {"deploymentID", text_in(status, "cluster")},
          {"backend", std::move(backend)},
          {"servers", std::move(servers)}};
}

json::object usage_json(const json::value& usage, UnixMs now) {
  json::object buckets;
  for (const json::value& bucket : rows_in(usage, "buckets")) {
    Usage own;
    own.add(bucket);
    buckets[text_in(bucket, "bucket")] = json::object{{"size", own.bytes},
                                                      {"objectsCount", own.objects},
                                                      {"versionsCount", own.versions},
                                                      {"deleteMarkersCount", own.delete_markers}};
  }
  const Usage total = total_of(usage);
  return {{"lastUpdate", iso8601_seconds(now)},
          {"objectsCount", total.objects},
          {"objectsTotalSize", total.bytes},
          {"bucketsCount", rows_in(usage, "buckets").size()},
          {"bucketsUsageInfo", std::move(buckets)}};
}

}  // namespace

// Without the metadata the counts are unknown, but the nodes and drives are still reported.
Task<json::value> server_info(const Call& call, const Backend& backend) {
  CO_TRY_LET(const json::value status, co_await ask_firn(call, backend, "GET", "status"));
  json::object info = info_json(call, status);
  if (const std::string reason(text_in(status, "why_unknown")); !reason.empty()) {
    add_unknown_counts(info, reason);
  } else if (const auto usage = co_await ask_firn(call, backend, "GET", "usage")) {
    add_counts(info, *usage);
  } else {
    add_unknown_counts(info, std::string(to_string(usage.error().code)));
  }
  co_return json::value(std::move(info));
}

Task<json::value> data_usage(const Call& call, const Backend& backend) {
  CO_TRY_LET(const json::value usage, co_await ask_firn(call, backend, "GET", "usage"));
  co_return json::value(usage_json(usage, call.http.received_ms));
}

}  // namespace firn::minio_admin
