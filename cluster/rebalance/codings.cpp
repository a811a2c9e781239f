#include "firn/cluster/rebalance/codings.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <functional>
#include <map>
#include <utility>

#include "firn/base/refusal.h"
#include "firn/base/spelled.h"
#include "firn/cluster/rebalance/growth.h"
#include "firn/config/config.h"
#include "firn/metadata/node.h"
#include "firn/placement/map_change.h"
#include "firn/volume/stripe.h"

namespace firn::server {
namespace {

constexpr erasure::Shape kUsualCodings[]{{2, 2}, {3, 2}, {4, 2},  {6, 2}, {8, 2}, {3, 3},  {5, 3},
                                         {6, 3}, {8, 3}, {12, 3}, {4, 4}, {8, 4}, {12, 4}, {16, 4}};
/// Every change of the map is one entry of the metadata log.
constexpr std::size_t kMapBytesMax = 2 << 20;
/// Upper bounds for a new set in the map's row.
constexpr std::size_t kSetRowBytes = 24, kMemberRowBytes = 3;

/// How many of these places may fail. Each holds at most the given number of a set's shards.
std::size_t tolerated_failures(std::vector<std::size_t> shards, erasure::Shape shape) {
  std::ranges::sort(shards, std::greater());
  std::size_t failures = 0, lost = 0;
  while (failures < shards.size() && (lost += shards[failures]) <= shape.parity) ++failures;
  return failures;
}

std::size_t count_data_nodes(const metadata::MapRecord& map) {
  const Spread spread(placement_drives(map.drives), shape_of(map));
  return static_cast<std::size_t>(
      std::ranges::count_if(spread.domains, [](const Spread::Domain& node) { return node.drives > 0; }));
}

metadata::MapRecord with_coding(metadata::MapRecord map, erasure::Shape shape) {
  map.data_shards = shape.data;
  map.parity_shards = shape.parity;
  return map;
}

std::uint64_t bytes_on_drives(std::uint64_t object_bytes, erasure::Shape shape) {
  const volume::StripeGeometry geometry(object_bytes, shape);
  std::uint64_t bytes = 0;
  for (std::uint8_t shard = 0; shard < shape.total(); ++shard) bytes += kPageBytes + geometry.stored_bytes(0, shard);
  return bytes;
}

/// `next` is the map with the new coding, and without its sets.
std::string find_obstacle(const metadata::MapRecord& map, const metadata::MapRecord& next) {
  const erasure::Shape shape = shape_of(next);
  if (const std::size_t nodes = count_data_nodes(map); !domains_suffice(nodes, shape)) {
    return fmt::format("it needs {} nodes to tolerate a node failure, and the cluster has {}", nodes_needed(shape),
                       nodes);
  }
  if (shape.parity > shape_of(map).parity && outlasts_metadata(map, shape)) {
    return fmt::format(
        "objects would tolerate {} drive failures, but their metadata only {}. That needs five nodes with at least two "
        "drives each",
        data_tolerance(map, shape).drives, metadata_tolerance(map).drives);
  }
  const std::size_t added_bytes = missing_sets(next) * (kSetRowBytes + kMemberRowBytes * shape.total());
  if (added_bytes > 0 && stored_bytes(map) + added_bytes > kMapBytesMax) {
    return "the cluster map has no room for the sets of another coding";
  }
  return {};
}

std::vector<std::string> find_drawbacks(const CodingForecast& forecast, const Tolerance& now) {
  std::vector<std::string> drawbacks;
  for (const auto& [count, kind] : {std::pair(&Tolerance::drives, "drive"), std::pair(&Tolerance::nodes, "node"),
                                    std::pair(&Tolerance::zones, "zone")}) {
    const std::size_t then = forecast.tolerates.*count;
    if (then >= now.*count) continue;
    drawbacks.push_back(fmt::format("new objects would tolerate {} {} failure{} instead of {}", then, kind,
                                    then == 1 ? "" : "s", now.*count));
  }
  if (!forecast.with_a_node_down) {
    drawbacks.emplace_back("uploads would fail while a node is down");
  } else if (*forecast.with_a_node_down != forecast.shape) {
    drawbacks.push_back(fmt::format("while a node is down, objects would be written as {}, which takes more space",
                                    config::to_string(*forecast.with_a_node_down)));
  }
  return drawbacks;
}

Result<> check_drives_are_settled(const metadata::MapRecord& map) {
  for (const metadata::DriveRecord& drive : map.drives) {
    if (drive.leaving) {
      return denial(fmt::format("Retire {} first, or cancel its drain.", spelled(drive.index)));
    }
    if (drive.out || drive.closing) {
      return denial(fmt::format("All drives must be in, and {} is not. See 'firn status'.", spelled(drive.index)));
    }
  }
  return {};
}

}  // namespace

Tolerance data_tolerance(const metadata::MapRecord& map, erasure::Shape shape) {
  const Spread spread(placement_drives(map.drives), shape);
  std::vector<std::size_t> by_drive, by_node, by_zone;
  for (const Spread::Domain& node : spread.domains) {
    by_node.push_back(node.most);
    for (std::size_t left = node.most; left > 0; left -= by_drive.back()) {
      by_drive.push_back(std::min(left, node.most_on_a_drive));
    }
  }
  for (const Spread::Zone& zone : spread.zones) by_zone.push_back(zone.most);
  return {.drives = tolerated_failures(std::move(by_drive), shape),
          .nodes = tolerated_failures(std::move(by_node), shape),
          .zones = tolerated_failures(std::move(by_zone), shape)};
}

Tolerance metadata_tolerance(const metadata::MapRecord& map) {
  std::map<std::string, std::size_t> drives_by_node;
  for (const metadata::DriveRecord& drive : map.drives) {
    if (!drive.leaving) ++drives_by_node[drive.domain];
  }
  std::vector<std::size_t> copies;
  copies.reserve(drives_by_node.size());
  for (const auto& [node, drives] : drives_by_node) copies.push_back(std::min(drives, metadata::kCopiesPerNode));
  if (copies.empty()) return {};
  std::ranges::sort(copies);
  const std::size_t voters = std::min(copies.size(), metadata::Node::ClusterOptions::voters_of(copies.size()));
  const std::size_t majority = voters / 2 + 1;
  std::size_t drives_with_a_commit = 0;
  for (std::size_t voter = 0; voter < majority; ++voter) drives_with_a_commit += copies[voter];
  return {.drives = drives_with_a_commit - 1, .nodes = voters - majority};
}

bool outlasts_metadata(const metadata::MapRecord& map, erasure::Shape shape) {
  return data_tolerance(map, shape).drives > metadata_tolerance(map).drives;
}

std::size_t nodes_needed(const metadata::MapRecord& map) {
  std::size_t nodes = 0;
  for (const metadata::SetRecord& set : map.sets) {
    if (!set.stopgap) nodes = std::max(nodes, nodes_needed(shape_of(set)));
  }
  return nodes;
}

CodingForecast forecast_coding(const metadata::MapRecord& map, erasure::Shape shape) {
  const metadata::MapRecord next = with_coding(map, shape);
  CodingForecast forecast{.shape = shape,
                          .tolerates = data_tolerance(map, shape),
                          .usable_bytes = room_of(next).usable_bytes / shape.total() * shape.data,
                          .small_object_bytes = bytes_on_drives(kSmallObjectBytes, shape)};
  if (const std::size_t nodes = count_data_nodes(map); nodes > 2) {
    forecast.with_a_node_down = domains_suffice(nodes - 1, shape) ? shape : narrow_shape(shape);
  }
  if (shape == shape_of(map)) return forecast;
  forecast.obstacle = find_obstacle(map, next);
  forecast.drawbacks = find_drawbacks(forecast, data_tolerance(map, shape_of(map)));
  return forecast;
}

std::vector<CodingForecast> forecast_usual_codings(const metadata::MapRecord& map) {
  std::vector<CodingForecast> forecasts{forecast_coding(map, shape_of(map))};
  for (const erasure::Shape shape : kUsualCodings) {
    if (shape == shape_of(map)) continue;
    CodingForecast forecast = forecast_coding(map, shape);
    if (forecast.obstacle.empty()) forecasts.push_back(std::move(forecast));
  }
  return forecasts;
}

Result<> check_coding_change(const metadata::MapRecord& map, const CodingRequest& request) {
  if (request.shape == shape_of(map)) return {};
  if (request.feature_level < metadata::kLevelOfCodingChanges) {
    return client_error(Errc::feature_level_required,
                        "A change of the erasure coding needs feature level 5. Upgrade all nodes, then run `firn "
                        "raise-level`.");
  }
  if (auto settled = check_drives_are_settled(map); !settled) return settled;
  const CodingForecast forecast = forecast_coding(map, request.shape);
  const std::string name = config::to_string(request.shape);
  if (!forecast.obstacle.empty()) return denial(fmt::format("The cluster cannot use {}: {}.", name, forecast.obstacle));
  if (request.force || forecast.drawbacks.empty()) return {};
  return denial(fmt::format("With {}, {}. To accept that, add --force.", name, fmt::join(forecast.drawbacks, "; ")));
}

Task<> change_coding(MapKeeper& keeper, CodingRequest request) {
  Result<> allowed;
  const auto change_if_allowed = [&](MapChange& change) {
    allowed = check_coding_change(change.map(), request);
    if (allowed) change.set_coding(request.shape);
  };
  CO_TRY(co_await keeper.change(change_if_allowed));
  co_return allowed;
}

}  // namespace firn::server
