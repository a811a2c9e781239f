#include "firn/placement/map_lookup.h"

#include <algorithm>
#include <bit>
#include <charconv>
#include <cstring>
#include <string_view>

namespace firn::server {
namespace {

constexpr std::string_view kNodePrefix = "node-";

/// A drive counts as resized if it differs from its recorded size by more than one part in this many.
constexpr std::uint64_t kSameCapacityShare = 16;
/// Steps per power of two. Finer than a drive's share of the sets, so that rounding causes no moves.
constexpr std::uint64_t kCapacitySteps = 64;

}  // namespace

std::string domain_of(NodeId node) { return std::string(kNodePrefix) + std::to_string(node.value); }

NodeId node_of(const std::string& domain) {
  NodeId node;
  if (!domain.starts_with(kNodePrefix)) return node;
  std::from_chars(domain.data() + kNodePrefix.size(), domain.data() + domain.size(), node.value);
  return node;
}

const metadata::DriveRecord* find_drive(const metadata::MapRecord& map, DriveIndex drive) {
  const auto found = std::ranges::find(map.drives, drive, &metadata::DriveRecord::index);
  return found == map.drives.end() ? nullptr : &*found;
}

const metadata::SetRecord* find_set(const metadata::MapRecord& map, SetId set) {
  const auto found = std::ranges::find(map.sets, set, &metadata::SetRecord::id);
  return found == map.sets.end() ? nullptr : &*found;
}

bool is_being_given_up(const metadata::SetRecord& set, std::uint8_t shard, DriveIndex to) {
  const auto move = std::ranges::find(set.moves, shard, &metadata::MoveRecord::shard);
  return move != set.moves.end() && !move->done && move->from_uuid == Uuid{} && set.members[shard] == to;
}

bool can_be_read(const metadata::MapRecord& map, const metadata::SetRecord& set, std::size_t shard) {
  const auto move = std::ranges::find(set.moves, shard, &metadata::MoveRecord::shard);
  const bool moves = move != set.moves.end() && !move->done;
  if (moves && move->from_uuid == Uuid{}) return false;  // Declared lost, and not queued for repair yet.
  return is_in(map, moves ? move->from : set.members[shard]);
}

std::uint32_t next_drive(const metadata::MapRecord& map) {
  std::uint32_t next = map.next_drive;
  for (const auto& drive : map.drives) next = std::max(next, drive.index.value + 1U);
  return next;
}

bool was_retired(const metadata::MapRecord& map, DriveIndex drive) {
  return find_drive(map, drive) == nullptr && drive.value < next_drive(map);
}

bool is_in(const metadata::MapRecord& map, DriveIndex drive) {
  const auto* found = find_drive(map, drive);
  return found != nullptr && !found->out;
}

NodeId owner_of(const metadata::MapRecord& map, DriveIndex drive) {
  const auto* found = find_drive(map, drive);
  return found == nullptr ? NodeId{} : node_of(found->domain);
}

bool is_anothers(const metadata::MapRecord& map, DriveIndex drive, NodeId node) {
  const NodeId owner = owner_of(map, drive);
  return owner.value != 0 && owner != node;
}

std::vector<DriveIndex> drives_of_node(const metadata::MapRecord& map, NodeId node) {
  std::vector<DriveIndex> drives;
  for (const auto& drive : map.drives) {
    if (node_of(drive.domain) == node) drives.push_back(drive.index);
  }
  return drives;
}

bool has_drives_in(const metadata::MapRecord& map, NodeId node) {
  return std::ranges::any_of(map.drives,
                             [node](const auto& drive) { return !drive.out && node_of(drive.domain) == node; });
}

bool spans_nodes(const metadata::MapRecord& map) {
  return std::ranges::any_of(map.drives, [](const auto& drive) { return node_of(drive.domain).value != 0; });
}

std::set<std::string> zones_of(const metadata::MapRecord& map) {
  std::set<std::string> zones;
  for (const auto& drive : map.drives) {
    if (drive.takes_shards() && !drive.zone.empty()) zones.insert(drive.zone);
  }
  return zones;
}

bool has_zones(const metadata::MapRecord& map) { return !zones_of(map).empty(); }

std::string zone_of(const metadata::MapRecord& map, NodeId node) {
  const auto found =
      std::ranges::find_if(map.drives, [node](const auto& drive) { return node_of(drive.domain) == node; });
  return found == map.drives.end() ? std::string() : found->zone;
}

std::uint64_t noted_capacity(std::uint64_t recorded, std::uint64_t said) {
  if (said == 0) return recorded;
  const std::uint64_t apart = std::max(said, recorded) - std::min(said, recorded);
  if (recorded != 0 && apart <= recorded / kSameCapacityShare) return recorded;
  const std::uint64_t step = std::max<std::uint64_t>(std::bit_floor(said) / kCapacitySteps, 1);
  return (said + step / 2) / step * step;
}

std::uint64_t seed_of(const Uuid& cluster) {
  std::uint64_t seed = 0;
  std::memcpy(&seed, cluster.bytes.data(), sizeof seed);
  return seed;
}

}  // namespace firn::server
