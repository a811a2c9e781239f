#pragma once

#include <cstddef>
#include <cstdint>
#include <string>
#include <vector>

#include "firn/base/ids.h"

namespace firn::metadata {

/// Earlier releases drop a map's coding and its drives' roles when they store the next version.
inline constexpr std::uint32_t kLevelOfCodingChanges = 5, kLevelOfMetadataDrives = 5;
inline constexpr const char* kMetadataDrivesNeedLevel =
    "A metadata drive needs feature level 5. Upgrade all nodes, then run `firn raise-level`.";
/// A node of a cluster keeps its metadata on so many of its drives.
inline constexpr std::size_t kCopiesPerNode = 2;

/// A drive and a stripe set as the metadata tier records them (the volume tier's ClusterMap says the same in its own
/// words).
struct DriveRecord {
  DriveIndex index;
  Uuid uuid;  ///< Zero until the admitted node has formatted the drive.
  std::string domain;
  bool out = false;
  bool leaving = false;  ///< Draining: its shards move to other drives, and it gets no new ones.
  bool closing = false;  ///< Its node is about to stop: new extents go to sets without it, as far as there can be such.
  std::uint64_t capacity_bytes = 0;  ///< Approximate file system size, for placement. 0: not reported yet.
  std::string zone = {};             ///< Its node's zone. Empty until all nodes have reported one.
  bool for_metadata = false;         ///< One of its node's --metadata-drives.

  bool takes_shards() const { return !leaving && !for_metadata; }
};
/// A shard slot that is moving, or has moved, from another drive to the set's current member.
struct MoveRecord {
  std::uint8_t shard = 0;
  DriveIndex from;
  Uuid from_uuid;
  bool done = false;  ///< The member has all shards written to `from`. Until then both are read.
};
struct SetRecord {
  SetId id;
  SetEpoch epoch;
  std::uint8_t data_shards = 0;
  std::uint8_t parity_shards = 0;
  std::vector<DriveIndex> members;
  bool open = true;
  bool stopgap = false;                ///< A temporary set, created while drives were out.
  std::vector<MoveRecord> moves = {};  ///< At most one for a shard: its last.
};
/// A node that joined after cluster creation, or is being removed. The founding nodes are in every node's configured
/// list.
struct NodeRecord {
  NodeId node;
  std::string host;
  std::uint16_t port = 0;  ///< S3's.
  bool leaving = false;
  bool retired = false;  ///< Removed permanently. Its number is never reused.
};
struct MapRecord {
  std::uint64_t version = 0;
  Uuid cluster;
  std::vector<DriveRecord> drives;
  std::vector<SetRecord> sets;
  std::vector<NodeRecord> nodes = {};
  std::uint32_t next_drive = 0;  ///< Above all indexes ever given; 0: that is one above the last of `drives`.
  /// The coding of new extents. Both are 0 until it is changed, and the first set's coding then applies.
  std::uint8_t data_shards = 0, parity_shards = 0;
};

/// The size of the map's row.
std::size_t stored_bytes(const MapRecord& map);

}  // namespace firn::metadata
