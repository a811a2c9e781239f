#include "firn/cluster/health/availability.h"

#include <algorithm>

#include "firn/metadata/unreadable.h"
#include "firn/placement/map_change.h"

namespace firn::server {

NodeSet nodes_down(const std::map<NodeId, Result<Hello>>& heartbeats) {
  NodeSet down;
  for (const auto& [node, hello] : heartbeats) {
    if (!hello || !serves_clients(hello->state) || is_stopping(hello->state)) down.insert(node);
  }
  return down;
}

metadata::MapRecord without_nodes(metadata::MapRecord map, const NodeSet& down) {
  for (auto& drive : map.drives) drive.out |= down.contains(node_of(drive.domain));
  return map;
}

bool has_read_quorum(const metadata::MapRecord& map) {
  return std::ranges::all_of(metadata::set_availability(map), [](const auto& set) { return set.second.is_readable(); });
}

bool has_write_quorum(const metadata::MapRecord& map, std::uint32_t feature_level) {
  if (spans_nodes(map) && shape_for_outage(map, {}, feature_level)) return true;
  const auto volumes = to_cluster_map(map);
  return std::ranges::any_of(volumes.sets, [&volumes](const auto& set) {
    return !set.second.superseded && write_quorum(volumes, set.second).reachable();
  });
}

bool has_voter_majority(const std::vector<metadata::Node::Member>& members, const NodeSet& down) {
  const auto voters = std::ranges::count_if(members, [](const auto& member) { return member.voter; });
  const auto up = std::ranges::count_if(
      members, [&down](const auto& member) { return member.voter && !down.contains(member.node); });
  return 2 * up > voters;
}

unsigned write_quorum_shards(const metadata::MapRecord& map) {
  const auto volumes = to_cluster_map(map);
  unsigned shards = 0;
  for (const auto& [id, set] : volumes.sets) {
    if (set.superseded) continue;
    shards = std::max({shards, set.shape.data + 1U, set.open ? write_quorum(volumes, set).required : 0U});
  }
  return shards;
}

std::set<DriveIndex> healing_drives(const metadata::MapRecord& map,
                                    const std::vector<metadata::DegradedExtent>& extents, NodeId own) {
  std::map<SetId, std::set<erasure::ShardMask>> patterns;  // Far fewer than extents.
  for (const auto& extent : extents) patterns[extent.set].insert(extent.missing);
  const auto availability = metadata::set_availability(map);
  std::set<DriveIndex> healing;
  for (const auto& set : map.sets) {
    const metadata::SetAvailability& state = availability.at(set.id);
    erasure::ShardMask pending = 0;
    for (const erasure::ShardMask missing : patterns[set.id]) {
      if (state.is_readable(missing)) pending |= missing & ~state.offline;
    }
    for (std::size_t shard = 0; shard < set.members.size(); ++shard) {
      if ((pending >> shard & 1U) != 0 && owner_of(map, set.members[shard]) != own) healing.insert(set.members[shard]);
    }
  }
  return healing;
}

}  // namespace firn::server
