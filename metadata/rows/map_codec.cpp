#include <limits>

#include "rows/proto_codec.h"

namespace firn::metadata {
namespace {

constexpr std::uint32_t kDriveMax = std::numeric_limits<std::uint16_t>::max();
constexpr std::uint32_t kShardsMax = std::numeric_limits<std::uint8_t>::max();

bool from_number(std::uint32_t number, DriveIndex& drive) {
  drive.value = static_cast<std::uint16_t>(number);
  return number <= kDriveMax;
}

void write_map_part(const DriveRecord& drive, proto::DriveRow& row) {
  row.set_index(drive.index.value);
  row.set_uuid(to_bytes(drive.uuid));
  row.set_domain(drive.domain);
  row.set_out(drive.out);
  row.set_leaving(drive.leaving);
  row.set_closing(drive.closing);
  row.set_capacity_bytes(drive.capacity_bytes);
  row.set_zone(drive.zone);
  row.set_for_metadata(drive.for_metadata);
}

bool read_map_part(const proto::DriveRow& row, DriveRecord& drive) {
  drive.domain = row.domain();
  drive.out = row.out();
  drive.leaving = row.leaving();
  drive.closing = row.closing();
  drive.capacity_bytes = row.capacity_bytes();
  drive.zone = row.zone();
  drive.for_metadata = row.for_metadata();
  return from_number(row.index(), drive.index) && from_bytes(row.uuid(), drive.uuid);
}

void write_map_part(const MoveRecord& move, proto::MoveRow& row) {
  row.set_shard(move.shard);
  row.set_from(move.from.value);
  row.set_from_uuid(to_bytes(move.from_uuid));
  row.set_done(move.done);
}

bool read_map_part(const proto::MoveRow& row, MoveRecord& move) {
  move.shard = static_cast<std::uint8_t>(row.shard());
  move.done = row.done();
  return row.shard() < kShardsMax && from_number(row.from(), move.from) && from_bytes(row.from_uuid(), move.from_uuid);
}

void write_map_part(const SetRecord& set, proto::SetRow& row) {
  row.set_id(set.id.value);
  row.set_epoch(set.epoch.value);
  row.set_data_shards(set.data_shards);
  row.set_parity_shards(set.parity_shards);
  for (const DriveIndex member : set.members) row.add_members(member.value);
  row.set_open(set.open);
  row.set_stopgap(set.stopgap);
  for (const MoveRecord& move : set.moves) write_map_part(move, *row.add_moves());
}

bool read_map_part(const proto::SetRow& row, SetRecord& set) {
  if (row.data_shards() > kShardsMax || row.parity_shards() > kShardsMax) return false;
  set.id.value = row.id();
  set.epoch.value = row.epoch();
  set.data_shards = static_cast<std::uint8_t>(row.data_shards());
  set.parity_shards = static_cast<std::uint8_t>(row.parity_shards());
  set.open = row.open();
  set.stopgap = row.stopgap();
  for (const std::uint32_t member : row.members()) {
    if (!from_number(member, set.members.emplace_back())) return false;
  }
  for (const proto::MoveRow& move : row.moves()) {
    if (!read_map_part(move, set.moves.emplace_back())) return false;
  }
  return true;
}

void write_map_part(const NodeRecord& node, proto::NodeRow& row) {
  row.set_node(node.node.value);
  row.set_host(node.host);
  row.set_port(node.port);
  row.set_leaving(node.leaving);
  row.set_retired(node.retired);
}

bool read_map_part(const proto::NodeRow& row, NodeRecord& node) {
  node.node.value = row.node();
  node.host = row.host();
  node.port = static_cast<std::uint16_t>(row.port());
  node.leaving = row.leaving();
  node.retired = row.retired();
  return row.port() <= std::numeric_limits<std::uint16_t>::max();
}

}  // namespace

void to_proto(const MapRecord& map, proto::MapRow& out) {
  out.set_version(map.version);
  out.set_cluster(to_bytes(map.cluster));
  for (const DriveRecord& drive : map.drives) write_map_part(drive, *out.add_drives());
  for (const SetRecord& set : map.sets) write_map_part(set, *out.add_sets());
  for (const NodeRecord& node : map.nodes) write_map_part(node, *out.add_nodes());
  out.set_next_drive(map.next_drive);
  out.set_data_shards(map.data_shards);
  out.set_parity_shards(map.parity_shards);
}

std::size_t stored_bytes(const MapRecord& map) {
  proto::MapRow row;
  to_proto(map, row);
  return row.ByteSizeLong();
}

bool from_proto(const proto::MapRow& in, MapRecord& out) {
  out = {.version = in.version()};
  out.next_drive = in.next_drive();
  if (in.data_shards() > kShardsMax || in.parity_shards() > kShardsMax) return false;
  out.data_shards = static_cast<std::uint8_t>(in.data_shards());
  out.parity_shards = static_cast<std::uint8_t>(in.parity_shards());
  if (!from_bytes(in.cluster(), out.cluster)) return false;
  for (const proto::DriveRow& row : in.drives()) {
    if (!read_map_part(row, out.drives.emplace_back())) return false;
  }
  for (const proto::SetRow& row : in.sets()) {
    if (!read_map_part(row, out.sets.emplace_back())) return false;
  }
  for (const proto::NodeRow& row : in.nodes()) {
    if (!read_map_part(row, out.nodes.emplace_back())) return false;
  }
  return true;
}

}  // namespace firn::metadata
