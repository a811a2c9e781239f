#pragma once

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <map>
#include <string>
#include <utility>
#include <vector>

#include "firn/placement/map_change.h"
#include "firn/placement/map_lookup.h"

namespace firn::server {

inline constexpr erasure::Shape kShape{4, 2};
using Map = metadata::MapRecord;

inline Uuid uuid_of(DriveIndex drive) {
  Uuid uuid;
  uuid.bytes.fill(static_cast<std::uint8_t>(drive.value + 1));
  return uuid;
}

inline Map cluster_of(std::uint32_t nodes, std::uint16_t drives_each) {
  std::vector<metadata::DriveRecord> drives;
  for (std::uint32_t node = 1; node <= nodes; ++node) {
    for (std::uint16_t i = 0; i < drives_each; ++i) {
      const DriveIndex index{static_cast<std::uint16_t>(drives.size())};
      drives.push_back({.index = index, .uuid = uuid_of(index), .domain = domain_of(NodeId{node})});
    }
  }
  return first_map(Uuid{}, std::move(drives), kShape);
}

template <class Changes>
Map changed(const Map& map, Changes changes) {
  MapChange change(map);
  changes(change);
  return change.finish().value_or(map);
}

inline Map with_node(const Map& map, std::uint32_t node, std::size_t drives) {
  auto grown = changed(
      map, [&](MapChange& change) { change.add_node({.node = NodeId{node}, .host = "host", .port = 9000}, drives); });
  for (const auto& drive : Map(grown).drives) {
    if (drive.uuid != Uuid{}) continue;
    grown = changed(grown, [&](MapChange& change) { change.replace(drive.index, uuid_of(drive.index)); });
    grown = changed(grown, [&](MapChange& change) { change.put_in(drive.index); });
  }
  return grown;
}

inline Map in_zones(const Map& map, const std::string& letters) {
  return changed(map, [&](MapChange& change) {
    for (std::uint32_t node = 1; node <= letters.size(); ++node) {
      change.set_zone(NodeId{node}, std::string(1, letters[node - 1]));
    }
  });
}

inline std::size_t most_on_a_node(const Map& map, const metadata::SetRecord& set) {
  std::map<std::string, std::size_t> counts;
  std::size_t most = 0;
  for (const auto member : set.members) {
    most = std::max(most, ++counts[find_drive(map, member)->domain]);
  }
  return most;
}

}  // namespace firn::server
