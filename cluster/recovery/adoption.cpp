#include "firn/cluster/recovery/adoption.h"

#include <algorithm>
#include <optional>
#include <utility>

#include "firn/cluster/recovery/state.h"

namespace firn::server {
namespace {

using Holders = Census::Holders;

const Holders& holders_of(const Census& census, SetId set, std::uint8_t shard) {
  static const Holders kNone;
  const auto found = census.found.find({set, shard});
  return found == census.found.end() ? kNone : found->second;
}

Census::Holding holding_of(const Holders& holders, DriveIndex drive) {
  const auto found = holders.find(drive);
  return found == holders.end() ? Census::Holding{} : found->second;
}

/// The most extents that one drive holds of one slot. The metadata's own count would include extents that were deleted
/// from the drives after the backup.
std::uint64_t extents_on_drives(const Census& census, const metadata::SetRecord& set) {
  std::uint64_t most = 0;
  for (std::uint8_t shard = 0; shard < set.members.size(); ++shard) {
    for (const auto& [drive, holding] : holders_of(census, set.id, shard)) most = std::max(most, holding.extents);
  }
  return most;
}

/// The drive that an unfinished move still reads from.
std::optional<DriveIndex> source_of(const metadata::SetRecord& set, std::uint8_t shard) {
  const auto move = std::ranges::find(set.moves, shard, &metadata::MoveRecord::shard);
  if (move == set.moves.end() || move->done || move->from_uuid == Uuid{}) return std::nullopt;
  return move->from;
}

bool adopt_slot(MapChange& change, const metadata::SetRecord& set, std::uint8_t shard, const Census& census) {
  const Holders& holders = holders_of(census, set.id, shard);
  const auto less = [&](DriveIndex a, DriveIndex b) { return holding_of(holders, a) < holding_of(holders, b); };
  DriveIndex kept = set.members[shard];
  const auto source = source_of(set, shard);
  std::optional<DriveIndex> best;
  for (const auto& [drive, holding] : holders) {
    if (drive != kept && drive != source && (!best || less(*best, drive))) best = drive;
  }
  if (!best) return false;
  if (source) {
    // A slot has at most two drives. Repair finds whatever only the third one holds.
    DriveIndex dropped = *source;
    if (less(kept, dropped)) std::swap(kept, dropped);
    if (holding_of(holders, *best).extents <= holding_of(holders, dropped).extents) return false;
  } else if (holding_of(holders, kept).extents == extents_on_drives(census, set) && !less(kept, *best)) {
    return false;  // The map is right, and the other drive has leftovers.
  }
  // The drive with more shards stays, so less is copied.
  const bool turn = less(*best, kept);
  change.assign_slot(set.id, shard, turn ? kept : *best, turn ? *best : kept);
  return true;
}

bool is_drained_and_out(const metadata::MapRecord& map, DriveIndex drive) {
  const auto* record = find_drive(map, drive);
  return record != nullptr && record->out && record->leaving;
}

}  // namespace

std::size_t adopt_shards(MapChange& change, const Census& census) {
  std::size_t adopted = 0;
  const auto sets = change.map().sets;
  for (const auto& set : sets) {
    for (std::uint8_t shard = 0; shard < set.members.size(); ++shard) {
      if (adopt_slot(change, set, shard, census)) ++adopted;
    }
  }
  return adopted;
}

void drop_absent_sources(MapChange& change, const Census& census) {
  const auto sets = change.map().sets;
  for (const auto& set : sets) {
    for (std::uint8_t shard = 0; shard < set.members.size(); ++shard) {
      const auto source = source_of(set, shard);
      if (!source || is_in(change.map(), *source)) continue;
      const DriveIndex member = set.members[shard];
      if (holders_of(census, set.id, shard).contains(member)) change.assign_slot(set.id, shard, member, std::nullopt);
    }
  }
}

ShardGaps find_gaps(const metadata::MapRecord& map, const Census& census) {
  ShardGaps gaps;
  for (const auto& set : map.sets) {
    if (!census.sets_in_use.contains(set.id)) continue;
    const std::uint64_t expected = extents_on_drives(census, set);
    for (std::uint8_t shard = 0; shard < set.members.size(); ++shard) {
      std::uint64_t found = 0;
      for (const auto& [drive, holding] : holders_of(census, set.id, shard)) found += holding.extents;
      gaps.any |= found == 0 || found < expected;
      const auto listed = census.listed_missing.find({set.id, shard});
      if (listed != census.listed_missing.end()) found += listed->second;
      const auto source = source_of(set, shard);
      const bool lost = is_drained_and_out(map, set.members[shard]) || (source && is_drained_and_out(map, *source));
      gaps.unexplained |= found < expected && !lost;
    }
  }
  return gaps;
}

std::vector<Hello::Drive> returning_drives(const metadata::MapRecord& map, const Hello& node) {
  const auto record = std::ranges::find(map.nodes, node.node, &metadata::NodeRecord::node);
  if (!was_recovered(map) || (record != map.nodes.end() && record->retired)) return {};
  std::vector<Hello::Drive> drives;
  for (const auto& drive : node.formatted) {
    if (is_anothers(map, drive.index, node.node)) return {};
    if (find_drive(map, drive.index) == nullptr) drives.push_back(drive);
  }
  // A running node may still have a retired drive open. Retired drives have indexes that the map has already issued.
  for (const auto& drive : node.drives) {
    if (drive.index.value >= next_drive(map)) drives.push_back(drive);
  }
  return drives;
}

void readmit(MapChange& change, const Hello& node) {
  const auto drives = returning_drives(change.map(), node);
  if (drives.empty()) return;
  const bool unknown = drives_of_node(change.map(), node.node).empty();
  for (const auto& drive : drives) change.readmit_drive(node.node, drive.index, drive.uuid);
  if (!unknown) return;
  change.add_node({.node = node.node, .host = node.host, .port = node.port}, 0);
  // Its empty directories need numbers that no other returning node can have.
  if (node.drive_count > drives.size()) change.skip_drive_numbers();
  for (std::size_t i = drives.size(); i < node.drive_count; ++i) change.add_drive(node.node);
}

}  // namespace firn::server
