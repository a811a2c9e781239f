#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "firn/base/ids.h"

namespace firn::metadata {

/// A drive and a stripe set as the metadata tier records them (the volume tier's ClusterMap says the same in its own
/// words).
struct DriveRecord {
  DriveIndex index;
  Uuid uuid;  ///< Zero until a node that was let in has formatted it.
  std::string domain;
  bool out = false;
  bool leaving = false;  ///< To be emptied: what it holds moves to other drives, and nothing comes to it.
  bool closing = false;  ///< Its node is about to stop: new extents go to sets without it, as far as there can be such.
  std::uint64_t capacity_bytes = 0;  ///< Of its file system, roughly: how much it is to have. 0: not told yet.
  std::string zone = {};             ///< Where its node stands; empty: not told, or not by all nodes yet.
};
/// A place of a set whose shard moves, or has moved, from one drive to the member of today.
struct MoveRecord {
  std::uint8_t shard = 0;
  DriveIndex from;
  Uuid from_uuid;
  bool done = false;  ///< The member holds all that `from` had taken. Until then both are read.
};
struct SetRecord {
  SetId id;
  SetEpoch epoch;
  std::uint8_t data_shards = 0;
  std::uint8_t parity_shards = 0;
  std::vector<DriveIndex> members;
  bool open = true;
  bool stopgap = false;                ///< Formed over what was left while drives were out.
  std::vector<MoveRecord> moves = {};  ///< At most one for a shard: its last.
};
/// A node that came after the cluster began, or is to go. Those of the beginning are in every node's list.
struct NodeRecord {
  NodeId node;
  std::string host;
  std::uint16_t port = 0;  ///< S3's.
  bool leaving = false;
  bool retired = false;  ///< Gone for good: its number is never used again.
};
struct MapRecord {
  std::uint64_t version = 0;
  Uuid cluster;
  std::vector<DriveRecord> drives;
  std::vector<SetRecord> sets;
  std::vector<NodeRecord> nodes = {};
  std::uint32_t next_drive = 0;  ///< Above all indexes ever given; 0: that is one above the last of `drives`.
};

}  // namespace firn::metadata
