// The MapChange operations for growing and shrinking a cluster, and for moving shards.
#include <algorithm>

#include "firn/placement/map_change.h"

namespace firn::server {
namespace {

metadata::MoveRecord* find_move(metadata::SetRecord& set, std::uint8_t shard) {
  const auto found = std::ranges::find(set.moves, shard, &metadata::MoveRecord::shard);
  return found == set.moves.end() ? nullptr : &*found;
}

/// Replaces the UUID of a lost drive, so that shards written to it in an earlier epoch count as missing.
constexpr Uuid kNobody{};

/// More drives than a cluster gains between a backup and its restore.
constexpr std::uint32_t kSkippedDriveNumbers = 1'000;

}  // namespace

metadata::SetRecord* MapChange::find(SetId set) {
  return const_cast<metadata::SetRecord*>(find_set(map_, set));  // Safe: `map_` is not const.
}

metadata::NodeRecord& MapChange::node_record(NodeId node) {
  const auto found = std::ranges::find(map_.nodes, node, &metadata::NodeRecord::node);
  return found == map_.nodes.end() ? map_.nodes.emplace_back(metadata::NodeRecord{.node = node, .host = {}}) : *found;
}

void MapChange::begin_move(SetId set, std::uint8_t shard, DriveIndex to) { map_changed_ |= move_place(set, shard, to); }

bool MapChange::move_place(SetId id, std::uint8_t shard, DriveIndex to) {
  auto* set = find(id);
  const auto* target = find(to);
  if (set == nullptr || target == nullptr || shard >= set->members.size()) return false;
  const auto* source = find(set->members[shard]);
  if (source == nullptr || source->index == to || target->out) return false;
  auto* move = find_move(*set, shard);
  // A moving shard is on two drives, and the map cannot record a third.
  const bool back = move != nullptr && move->from == to && move->from_uuid != kNobody;
  if (move != nullptr && !move->done && !back) return false;
  const metadata::MoveRecord record{shard, source->index, source->uuid, false};
  if (move == nullptr) {
    set->moves.push_back(record);
  } else {
    *move = record;
  }
  set->members[shard] = to;
  ++set->epoch.value;
  return true;
}

void MapChange::finish_move(SetId id, std::uint8_t shard, DriveIndex to) {
  auto* set = find(id);
  auto* move = set == nullptr ? nullptr : find_move(*set, shard);
  if (move == nullptr || move->done || set->members[shard] != to) return;
  move->done = true;
  map_changed_ = true;
}

void MapChange::begin_give_up(SetId id, std::uint8_t shard, DriveIndex to) {
  auto* set = find(id);
  const auto* target = find(to);
  if (set == nullptr || target == nullptr || target->out || shard >= set->members.size()) return;
  auto* move = find_move(*set, shard);
  if (set->members[shard] == to && (move == nullptr || move->done || move->from_uuid == kNobody)) return;
  const DriveIndex from = set->members[shard] == to ? move->from : set->members[shard];
  const auto* holder = find(from);
  if (holder != nullptr && !holder->out) return;  // It has returned.
  const metadata::MoveRecord record{shard, from, kNobody, false};
  if (move == nullptr) {
    set->moves.push_back(record);
  } else {
    *move = record;
  }
  set->members[shard] = to;
  ++set->epoch.value;
  map_changed_ = true;
}

void MapChange::end_give_up(SetId id, std::uint8_t shard, DriveIndex to) {
  auto* set = find(id);
  if (set == nullptr || !is_being_given_up(*set, shard, to)) return;  // Another leader has already continued it.
  std::erase_if(set->moves, [shard](const auto& each) { return each.shard == shard; });
  map_changed_ = true;
}

void MapChange::set_leaving(DriveIndex drive, bool leaving) {
  auto* record = find(drive);
  if (record == nullptr || record->leaving == leaving) return;
  record->leaving = leaving;
  map_changed_ = true;
}

void MapChange::add_sets(std::size_t count) {
  auto drives = map_.drives;
  std::erase_if(drives, [](const auto& drive) { return !drive.takes_shards() || drive.uuid == Uuid{}; });
  if (count == 0 || map_.sets.empty() || drives.empty()) return;
  append_sets(placement_drives(drives), shape_of(map_), count, false);
  map_changed_ = true;
}

void MapChange::set_coding(erasure::Shape shape) {
  if (shape == shape_of(map_)) return;
  map_.data_shards = shape.data;
  map_.parity_shards = shape.parity;
  map_changed_ = true;
  add_sets(missing_sets(map_));
}

void MapChange::add_node(const metadata::NodeRecord& node, std::size_t drives) {
  auto& record = node_record(node.node);
  if (record.retired) return;
  record.host = node.host;
  record.port = node.port;
  map_changed_ = true;
  if (!drives_of_node(map_, node.node).empty()) return;
  for (std::size_t i = 0; i < drives; ++i) add_drive(node.node);
}

DriveIndex MapChange::add_drive(NodeId node) {
  map_.next_drive = next_drive(map_);
  const DriveIndex index{static_cast<std::uint16_t>(map_.next_drive++)};
  map_.drives.push_back(
      {.index = index, .uuid = {}, .domain = domain_of(node), .out = true, .zone = zone_of(map_, node)});
  map_changed_ = true;
  return index;
}

void MapChange::assign_slot(SetId id, std::uint8_t shard, DriveIndex to, std::optional<DriveIndex> from) {
  auto* set = find(id);
  const auto* source = from ? find(*from) : nullptr;
  if (set == nullptr || shard >= set->members.size() || find(to) == nullptr || (from && source == nullptr)) return;
  std::erase_if(set->moves, [shard](const auto& each) { return each.shard == shard; });
  if (source != nullptr) set->moves.push_back({shard, source->index, source->uuid, false});
  set->members[shard] = to;
  ++set->epoch.value;
  map_changed_ = true;
}

void MapChange::readmit_drive(NodeId node, DriveIndex index, const Uuid& uuid) {
  if (find(index) != nullptr) return;
  metadata::DriveRecord record{
      .index = index, .uuid = uuid, .domain = domain_of(node), .out = true, .zone = zone_of(map_, node)};
  map_.drives.insert(std::ranges::upper_bound(map_.drives, index, {}, &metadata::DriveRecord::index),
                     std::move(record));
  map_.next_drive = next_drive(map_);
  map_changed_ = true;
}

void MapChange::raise_epochs(SetEpoch least) {
  for (auto& set : map_.sets) {
    map_changed_ |= set.epoch < least;
    set.epoch = std::max(set.epoch, least);
  }
}

void MapChange::skip_drive_numbers() {
  std::uint32_t next = kSkippedDriveNumbers;
  for (const auto& drive : map_.drives) next = std::max(next, drive.index.value + 1U + kSkippedDriveNumbers);
  if (next <= map_.next_drive || next + kSkippedDriveNumbers > UINT16_MAX) return;
  map_.next_drive = next;
  map_changed_ = true;
}

void MapChange::set_node_leaving(NodeId node, bool leaving) {
  auto& record = node_record(node);
  map_changed_ |= record.leaving != leaving;
  record.leaving = leaving;
  for (const auto drive : drives_of_node(map_, node)) set_leaving(drive, leaving);
}

void MapChange::retire_node(NodeId node) {
  const auto drives = drives_of_node(map_, node);
  for (const auto drive : drives) {
    if (places_on(map_, drive) > 0) return;
  }
  for (const auto drive : drives) retire_drive(drive);
  auto& record = node_record(node);
  map_changed_ |= !record.retired;
  record.retired = true;
}

void MapChange::retire_drive(DriveIndex drive) {
  if (find(drive) == nullptr || places_on(map_, drive) > 0) return;
  map_.next_drive = next_drive(map_);
  std::erase_if(map_.drives, [drive](const auto& record) { return record.index == drive; });
  map_changed_ = true;
}

}  // namespace firn::server
