#include "firn/cluster/health/stop_rules.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <bit>
#include <set>
#include <utility>

#include "firn/cluster/health/drive_condition.h"
#include "firn/placement/map_lookup.h"

namespace firn::server {
namespace {

/// With fewer members, each one is needed for a majority.
constexpr std::size_t kSpareVoterMembersMin = 3;

bool serves_on(const Result<Hello>& heartbeat) { return heartbeat && heartbeat->state == NodeState::serving; }

}  // namespace

StopCheck::StopCheck(State state, NodeSet candidates) : state_(std::move(state)), candidates_(std::move(candidates)) {
  state_.map = without_nodes(std::move(state_.map), state_.down);
  std::map<DriveIndex, NodeId> owners;
  for (const auto& drive : state_.map.drives) owners[drive.index] = node_of(drive.domain);
  const auto availability = metadata::set_availability(state_.map);
  for (const metadata::SetRecord& record : state_.map.sets) {
    Set& set = sets_[record.id] = {.record = &record, .availability = availability.at(record.id)};
    auto& shards = set.candidate_shards;
    for (std::size_t shard = 0; shard < record.members.size(); ++shard) {
      shards[owners[record.members[shard]]] |= 1U << shard;
    }
    std::erase_if(shards, [&](const auto& each) { return std::popcount(each.second) > record.parity_shards; });
    for (const metadata::MoveRecord& move : record.moves) {
      if (!move.done) shards[owners[move.from]] |= 1U << move.shard;
    }
    std::erase_if(shards, [this](const auto& each) { return !candidates_.contains(each.first); });
  }
}

StopVerdict StopCheck::check_quorum() const {
  metadata::MapRecord healthy = state_.map;
  for (auto& drive : healthy.drives) drive.out = drive.uuid == Uuid{};
  const auto can_write = [this](const metadata::MapRecord& map, const NodeSet& without) {
    return has_write_quorum(without_nodes(map, without), state_.feature_level);
  };
  for (const NodeId node : candidates_) {
    NodeSet without = state_.down;
    without.insert(node);
    for (const auto& members : state_.groups) {
      if (members.size() < kSpareVoterMembersMin || has_voter_majority(members, without)) continue;
      if (!has_voter_majority(members, state_.down)) continue;
      return StopVerdict::deny(
          fmt::format("without node {}, the metadata would have no majority of voters", node.value));
    }
    if (!can_write(state_.map, {node}) && can_write(state_.map, {}) && can_write(healthy, {node})) {
      return StopVerdict::deny(fmt::format("without node {}, too few drives would accept writes", node.value));
    }
    if (!state_.full.empty() && !has_room_without({node}) && has_room_without({}) && can_write(healthy, {node})) {
      return StopVerdict::deny(
          fmt::format("without node {}, too few drives would accept writes, because node {} has a full drive",
                      node.value, owner_of(state_.map, *state_.full.begin()).value));
    }
  }
  return StopVerdict::allow();
}

/// Whether the leader would form sets that avoid the full drives.
bool StopCheck::has_room_without(const NodeSet& nodes) const {
  metadata::MapRecord map = without_nodes(state_.map, nodes);
  std::size_t online = 0, full = 0;
  for (auto& drive : map.drives) {
    if (drive.out || drive.for_metadata) continue;
    ++online;
    drive.out = state_.full.contains(drive.index);
    full += drive.out ? 1 : 0;
  }
  return is_minority(full, online) && has_write_quorum(map, state_.feature_level);
}

StopVerdict StopCheck::check_reads(SetId id, erasure::ShardMask missing) const {
  const auto found = sets_.find(id);
  if (found == sets_.end() || !found->second.availability.is_readable(missing)) return StopVerdict::allow();
  const Set& set = found->second;
  for (const auto& [node, shards] : set.candidate_shards) {
    if (set.availability.is_readable(missing | shards)) continue;
    const erasure::ShardMask offline = set.availability.offline & ~shards, unrepaired = missing & ~shards;
    const std::string cause = offline != 0      ? "other shards are offline on " + drives_of(set, offline)
                              : unrepaired != 0 ? "repair has not rebuilt their shards on " + drives_of(set, unrepaired)
                                                : "their shards are being moved";
    return StopVerdict::deny(
        fmt::format("without node {}, some objects would be unreadable, because {}", node.value, cause));
  }
  return StopVerdict::allow();
}

StopVerdict StopCheck::check_repair(SetId id, erasure::ShardMask missing) const {
  const auto found = sets_.find(id);
  if (found == sets_.end() || !found->second.availability.is_readable(missing)) return StopVerdict::allow();
  const erasure::ShardMask pending = missing & ~found->second.availability.offline;
  if (pending == 0) return StopVerdict::allow();
  return StopVerdict::deny("repair is rebuilding shards on " + drives_of(found->second, pending));
}

std::string StopCheck::drives_of(const Set& set, erasure::ShardMask shards) const {
  std::set<DriveIndex> drives;
  for (std::size_t shard = 0; shard < set.record->members.size(); ++shard) {
    if ((shards >> shard & 1U) == 0) continue;
    DriveIndex drive = set.record->members[shard];
    for (const metadata::MoveRecord& move : set.record->moves) {
      if (!move.done && move.shard == shard && !is_in(state_.map, move.from)) drive = move.from;
    }
    drives.insert(drive);
  }
  std::vector<std::string> names;
  for (const DriveIndex drive : drives) {
    names.push_back(fmt::format("drive {} of node {}", drive.value + 1, owner_of(state_.map, drive).value));
  }
  return fmt::format("{}", fmt::join(names, " and "));
}

bool all_others_stop(const Heartbeats& heartbeats) {
  return std::ranges::none_of(heartbeats, [](const auto& peer) { return serves_on(peer.second); });
}

bool may_hold_rollout(NodeId own, const Heartbeats& heartbeats) {
  std::size_t responding = 0, serving = 1, holding_above = 0;
  for (const auto& [node, heartbeat] : heartbeats) {
    responding += heartbeat ? 1 : 0;
    if (!serves_on(heartbeat)) continue;
    ++serving;
    holding_above += heartbeat->unsettled && node > own ? 1 : 0;
  }
  // An isolated node cannot take over from the others.
  return responding == 0 || holding_above < serving / 2;
}

}  // namespace firn::server
