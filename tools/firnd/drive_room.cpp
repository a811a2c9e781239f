#include "drive_room.h"

#include <algorithm>
#include <functional>
#include <numeric>
#include <utility>
#include <vector>

#include "firn/node/drives/local_drives.h"

namespace firn::server {
namespace {

/// StatusWatch measures this node's drives every 10 s, and those of other nodes every 60 to 70 s.
constexpr std::chrono::seconds kOwnDrivesDelay{12}, kRemoteDrivesDelay{75};

/// Each shard of a stripe needs its own drive, so a few empty drives do not make up for the full ones.
std::uint64_t placeable_bytes(std::vector<std::uint64_t> free, erasure::Shape shape) {
  std::ranges::sort(free, std::greater());
  const std::size_t shards = std::min<std::size_t>(shape.total(), free.size());
  std::uint64_t rest = std::reduce(free.begin(), free.end()), shard_bytes = rest;
  for (std::size_t i = 0; i < shards; rest -= free[i++]) shard_bytes = std::min(shard_bytes, rest / (shards - i));
  return shard_bytes * shape.data;
}

}  // namespace

iceberg::DriveRoom drive_room(Node& node, const ClusterSummary& summary, const iceberg::DriveRoom& last) {
  if (!summary.capacity) return last;
  const auto map = node.services().volumes.map();
  std::vector<std::uint64_t> free;
  for (const auto& [index, usage] : summary.spaces) {
    if (map->is_in(index) && !map->drives.at(index).for_metadata) free.push_back(free_bytes(usage));
  }
  const erasure::Shape shape = map->coding();
  const auto& nodes = summary.reading.nodes;
  return {.usable_bytes = summary.capacity->usable_bytes,
          .free_bytes = std::min(summary.capacity->usable_free_bytes, placeable_bytes(std::move(free), shape)),
          .delay = nodes ? kRemoteDrivesDelay : kOwnDrivesDelay,
          .nodes = static_cast<std::uint64_t>(nodes ? std::max<std::int64_t>(nodes->reached, 1) : 1)};
}

}  // namespace firn::server
